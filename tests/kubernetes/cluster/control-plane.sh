# shellcheck shell=bash disable=SC2154,SC2086 # the variables come from lib.sh, and contain no spaces
# The control plane of Kubernetes, with its default settings and the certificates that kubeadm creates.

start_control_plane() {
    create_certificates
    start etcd etcd --data-dir "$state/etcd" --log-level error
    start_api_server
    start controller-manager kube-controller-manager --kubeconfig "$state/controller-manager.conf" --leader-elect=false \
        --use-service-account-credentials --root-ca-file "$state/pki/ca.crt" --service-account-private-key-file "$state/pki/sa.key"
    start scheduler kube-scheduler --kubeconfig "$state/scheduler.conf" --leader-elect=false
    # The tests ask often, and kubectl takes long to start.
    start api-proxy kubectl proxy --port 8001

    cat >"$state/kube-proxy.yaml" <<YAML
apiVersion: kubeproxy.config.k8s.io/v1alpha1
kind: KubeProxyConfiguration
clientConnection: {kubeconfig: $state/kube-proxy.conf}
clusterCIDR: $pods
mode: iptables
# These would change the kernel of the real machine.
conntrack: {maxPerCore: 0, min: 0, tcpEstablishedTimeout: 0s, tcpCloseWaitTimeout: 0s}
YAML
    # So that the tests can use Services, as pods do.
    start kube-proxy kube-proxy --config "$state/kube-proxy.yaml" --hostname-override office
}

create_certificates() {
    cat >"$state/kubeadm.yaml" <<YAML
apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
localAPIEndpoint: {advertiseAddress: $office, bindPort: 6443}
nodeRegistration: {criSocket: unix:///run/containerd/containerd.sock, name: office}
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: $(kubelet --version | cut -d ' ' -f 2)
encryptionAlgorithm: ECDSA-P256
certificatesDir: $state/pki
controlPlaneEndpoint: $office:6443
networking: {serviceSubnet: $services, podSubnet: $pods}
YAML
    kubeadm init phase certs all --config "$state/kubeadm.yaml"
    kubeconfig admin.conf admin system:masters
    kubeconfig scheduler.conf system:kube-scheduler
    kubeconfig controller-manager.conf system:kube-controller-manager
    kubeconfig kube-proxy.conf system:kube-proxy
}

start_api_server() {
    local pki="$state/pki"
    start api-server kube-apiserver --advertise-address $office --etcd-servers http://127.0.0.1:2379 \
        --authorization-mode Node,RBAC --enable-admission-plugins NodeRestriction --service-cluster-ip-range $services \
        --client-ca-file "$pki/ca.crt" --tls-cert-file "$pki/apiserver.crt" --tls-private-key-file "$pki/apiserver.key" \
        --kubelet-preferred-address-types InternalIP \
        --kubelet-client-certificate "$pki/apiserver-kubelet-client.crt" --kubelet-client-key "$pki/apiserver-kubelet-client.key" \
        --service-account-issuer https://kubernetes.default.svc.cluster.local \
        --service-account-key-file "$pki/sa.pub" --service-account-signing-key-file "$pki/sa.key"
    wait_for "the API server" kubectl get --raw /readyz
    # With this certificate, the API server reads the logs of pods.
    kubectl create clusterrolebinding api-server --clusterrole system:kubelet-api-admin --user kube-apiserver-kubelet-client
}
