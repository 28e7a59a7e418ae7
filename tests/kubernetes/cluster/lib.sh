# shellcheck shell=bash disable=SC2034 # the other scripts use these variables
# Sourced by the scripts of the cluster: where things are, and how to start and wait for them.
here="$(cd "$(dirname "${BASH_SOURCE[0]}")" && pwd)"
tools="$CRATEKEEPER_TOOLS/kubernetes"
# Everything that the cluster writes.
state="$CLUSTER_STATE"

machines=(m1 m2 m3)
# The office runs the tests, the control plane, and everything else that is not a pod.
office=10.210.0.1
pods=10.211.0.0/16
services=10.212.0.0/16

address_of() { echo "10.210.0.1${1#m}"; }
pods_of() { echo "10.211.${1#m}.0/24"; }

# start NAME COMMAND…: runs it in the background until the cluster ends.
start() {
    setsid "${@:2}" >>"$state/logs/$1.log" 2>&1 </dev/null &
    echo $! >"$state/pids/$1"
}

# wait_for WHAT COMMAND…
wait_for() {
    local deadline=$((SECONDS + 120))
    until "${@:2}" >"$state/logs/waiting.log" 2>&1; do
        if ((SECONDS > deadline)); then
            echo "waited two minutes for $1: $(cat "$state/logs/waiting.log")" >&2
            return 1
        fi
        sleep 0.5
    done
}

# kubeconfig FILE USER [GROUP]
kubeconfig() {
    kubeadm kubeconfig user --config "$state/kubeadm.yaml" --client-name "$2" ${3:+--org "$3"} >"$state/$1"
}

# The first process of a machine, as the office sees it.
init_of() { pgrep --parent "$(cat "$state/pids/$1")"; }

# on MACHINE COMMAND…
on() { nsenter --target "$(init_of "$1")" --mount --uts --ipc --net --pid --cgroup -- "${@:2}"; }

has_cgroups_v2() { [[ -e /sys/fs/cgroup/cgroup.controllers ]]; }

# create_cgroup DIRECTORY WEIGHT: under load, it gets as much processor time as WEIGHT other processes.
create_cgroup() {
    mkdir -p "$1"
    if has_cgroups_v2; then
        sed 's/[a-z_]\+/+&/g' "$1/../cgroup.controllers" >"$1/../cgroup.subtree_control"
    elif [[ -e "$1/cpuset.cpus" ]]; then
        cat "$1/../cpuset.cpus" >"$1/cpuset.cpus"
        cat "$1/../cpuset.mems" >"$1/cpuset.mems"
    fi
    if [[ -e "$1/cpu.weight" ]]; then
        echo $((100 * $2)) >"$1/cpu.weight"
    elif [[ -e "$1/cpu.shares" ]]; then
        echo $((1024 * $2)) >"$1/cpu.shares"
    fi
}

remove_cgroup() { [[ ! -d "$1" ]] || find "$1" -depth -type d -exec rmdir {} +; }

# join_cgroup NAME WEIGHT: moves this shell to a new group below that of the cluster.
join_cgroup() {
    local cluster
    for cluster in $CLUSTER_CGROUPS; do
        remove_cgroup "$cluster/$1"
        create_cgroup "$cluster/$1" "$2"
        echo 0 >"$cluster/$1/cgroup.procs"
    done
}
