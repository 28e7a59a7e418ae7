//! Finds out how much memory Linux allows this process, in a container, a systemd unit, or on the whole machine.

use std::path::Path;

/// cgroup v1 writes "no limit" as a number close to `i64::MAX`.
const LIMIT_BYTES_MAX: u64 = 1 << 60;

/// Returns the content of a file, or nothing if it cannot be read.
type ReadFile<'a> = &'a dyn Fn(&Path) -> String;

/// Returns the limit of the cgroup, or else `default_bytes`, but never more than the machine has.
pub(super) fn available_bytes(read: ReadFile<'_>, default_bytes: usize) -> usize {
    let groups = read(Path::new("/proc/self/cgroup"));
    let mounts = read(Path::new("/proc/self/mountinfo"));
    let limit = mounts.lines().filter_map(|mount| lowest_limit(read, mount, &groups)).min();

    limit.unwrap_or(default_bytes).min(machine_bytes(read).unwrap_or(usize::MAX))
}

/// Returns the lowest limit of the process's cgroup and its parents, as far as this line of `mountinfo` shows them.
fn lowest_limit(read: ReadFile<'_>, mount: &str, groups: &str) -> Option<usize> {
    let (place, file_system) = mount.split_once(" - ")?;
    // Above `memory.high`, the kernel slows the process down until it is useless.
    let (controller, files): (&str, &[&str]) = match file_system.split(' ').next()? {
        "cgroup2" => ("", &["memory.max", "memory.high"]),
        "cgroup" => ("memory", &["memory.limit_in_bytes"]),
        _ => return None,
    };
    let group = groups.lines().find_map(|line| {
        let (controllers, path) = line.split_once(':')?.1.split_once(':')?;
        controllers.split(',').any(|it| it == controller).then_some(Path::new(path))
    })?;

    // A container often mounts only its own part of the hierarchy.
    let mut paths = place.split(' ').skip(3).map(unescape);
    let (root, mount_point) = (paths.next()?, paths.next()?);
    let folders = group.strip_prefix(root).ok()?.ancestors();
    folders
        .flat_map(|folder| files.iter().map(move |file| folder.join(file)))
        .filter_map(|file| read(&Path::new(&mount_point).join(file)).trim().parse::<usize>().ok())
        .filter(|bytes| (*bytes as u64) < LIMIT_BYTES_MAX)
        .min()
}

/// Decodes a path in `mountinfo`. The names of systemd units can contain backslashes.
fn unescape(path: &str) -> String {
    path.replace(r"\040", " ").replace(r"\134", r"\")
}

fn machine_bytes(read: ReadFile<'_>) -> Option<usize> {
    let text = read(Path::new("/proc/meminfo"));
    let total = text.lines().find_map(|line| line.strip_prefix("MemTotal:"))?;
    total.split_whitespace().next()?.parse::<usize>().ok()?.checked_mul(1024)
}

#[cfg(test)]
mod tests {
    use super::*;

    const DEFAULT: usize = 2000;
    const V2: &str = "46 36 0:42 / /v2 rw shared:9 - cgroup2 cgroup2 rw\n";

    fn available(groups: &str, mounts: &str, files: &[(&str, &str)]) -> usize {
        let own = [("/proc/self/cgroup", groups), ("/proc/self/mountinfo", mounts)];
        let read = |path: &Path| {
            let found = own.iter().chain(files).find(|(name, _)| Path::new(name) == path);
            found.map(|(_, text)| format!("{text}\n")).unwrap_or_default()
        };
        available_bytes(&read, DEFAULT)
    }

    #[test]
    fn the_lowest_limit_of_nested_cgroups_counts() {
        let files = [
            ("/v2/memory.max", "9000"),
            ("/v2/slice/memory.max", "700"),
            ("/v2/slice/a/memory.max", "max"),
            ("/v2/slice/b/memory.max", "800"),
            ("/v2/slice/c:d/memory.high", "600"),
        ];
        let groups = ["0::/", "0::/slice/a", "0::/slice/b", "0::/slice/c:d"];
        assert_eq!(groups.map(|group| available(group, V2, &files)), [9000, 700, 700, 600]);
    }

    #[test]
    fn a_container_with_cgroup_v1_finds_its_limit() {
        let mounts = format!(r"{V2}40 36 0:36 /pods/a\134x2db /v1 ro - cgroup cgroup rw,memory");
        let groups = "5:cpu,cpuacct:/\n4:memory:/pods/a\\x2db\n0::/";
        let with = |limit| available(groups, &mounts, &[("/v1/memory.limit_in_bytes", limit)]);

        assert_eq!(with("500"), 500);
        assert_eq!(with("9223372036854771712"), DEFAULT);
    }

    #[test]
    fn the_default_never_exceeds_the_machine() {
        assert_eq!(available("", "", &[]), DEFAULT);
        assert_eq!(available("0::/", V2, &[("/proc/meminfo", "MemTotal:    1 kB")]), 1024);
    }
}
