//! Projects that were locked with the public index move to the registry as the guide says, and keep their versions.

use cratekeeper_tests::{Cluster, PackageUser, PypiUpstream, Wheel, mirroring_python, pages};
use toml::{Table, Value};

use super::clients::{Office, PIP, POETRY, Program, UV, installed, read};

const EXPECTED: [&str; 3] = ["frame-2.0", "left_pad-1.0", "old_kit-0.1"];

#[tokio::test(flavor = "multi_thread")]
async fn uv_locks_change_only_urls() {
    let programs = [UV, PIP, POETRY];
    let Some(moving) = Moving::start(&programs).await else {
        return;
    };
    let user = moving.office.user_without_index(UV.name);
    let before = read(&user, "uv.lock");
    assert!(before.contains(&moving.upstream.files_url()), "{before}");
    moving.follow_the_guide(&programs).await;

    let after = read(&user, "uv.lock");
    let links = after.split('"').filter(|text| text.starts_with("http"));
    for link in links {
        assert!(link.starts_with(&moving.cluster.public_url), "{link}");
    }
    assert_eq!(without_urls(&after), without_urls(&before));
}

/// A company whose projects have lock files of the public index, which its computers cannot reach anymore.
pub(super) struct Moving {
    upstream: PypiUpstream,
    cluster: Cluster,
    office: Office,
}

impl Moving {
    pub(super) async fn start(programs: &[Program]) -> Option<Moving> {
        let upstream = PypiUpstream::start().await;
        add_packages(&upstream);
        let mut cluster = mirroring_python(3, &upstream).balanced().start().await;
        let earlier = Office::open(&cluster, programs).await?.with(&upstream);
        for program in programs {
            let user = earlier.user_of(&upstream.simple(), program.name, &["frame"]);
            user.ok(&program.resolve()).await;
            forget_the_index(&user);
        }
        upstream.add(&Wheel::new("left-pad", "1.1"));
        upstream.yank("old-kit", "0.1", "outdated");
        upstream.add(&Wheel::new("old-kit", "0.2"));
        let follower = (cluster.leader().await + 1) % 3;
        cluster.nodes[follower].kill();
        let office = Office::open(&cluster, programs).await?;
        Some(Moving { upstream, cluster, office })
    }

    pub(super) async fn follow_the_guide(&self, programs: &[Program]) {
        for program in programs {
            let user = self.office.user_without_index(program.name);
            let commands = commands_of_guide(program);
            let commands = commands.replace("https://crates.example.com", &self.cluster.public_url);
            let install = program.install_locked();
            let enter = "cd app; . .venv/bin/activate";
            user.ok(&format!("{enter}\n{commands}\ncd; {install}")).await;
            assert_eq!(installed(&user).await, EXPECTED, "{}", program.name);
        }
    }
}

fn add_packages(upstream: &PypiUpstream) {
    let frame = Wheel::new("frame", "2.0")
        .field("Requires-Python", ">=3.8")
        .field("Requires-Dist", "left-pad")
        .field("Requires-Dist", "old-kit")
        .field("Requires-Dist", "colors; sys_platform == \"win32\"");
    upstream.add(&frame);
    upstream.add(frame.source_archive());
    upstream.add(&frame.tag("cp312-cp312-win_amd64"));
    for (name, version) in [("left-pad", "1.0"), ("old-kit", "0.1"), ("colors", "0.4")] {
        upstream.add(&Wheel::new(name, version));
    }
}

/// Projects do not name PyPI, but Poetry needed a source for the index that takes its place here.
fn forget_the_index(user: &PackageUser) {
    let project = read(user, "pyproject.toml");
    let source = project.find("[[tool.poetry.source]]").expect("a source");
    user.write("app/pyproject.toml", &project[..source]);
    if user.home().join("app/poetry.lock").exists() {
        let lock = read(user, "poetry.lock");
        let mut parts: Vec<&str> = lock.split("\n\n").collect();
        parts.retain(|part| !part.starts_with("[package.source]"));
        user.write("app/poetry.lock", parts.join("\n\n"));
    }
}

fn commands_of_guide(program: &Program) -> String {
    let page = pages().into_iter().find(|it| it.path == "docs/formats/python.md");
    let reason = format!("the tests of public packages run this with {}", program.name);
    let mut blocks = page.expect("there is a guide").blocks.into_iter();
    let block = blocks.find(|block| block.not_run.as_ref() == Some(&reason));
    block.expect("the guide has commands for it").commands
}

/// Returns the packages of a `uv.lock`, with the names of files in place of their URLs.
fn without_urls(lock: &str) -> Value {
    fn shorten(value: &mut Value) {
        match value {
            Value::String(url) if url.starts_with("http") => {
                let last = url.trim_end_matches('/').rsplit('/').next();
                *url = last.unwrap_or_default().to_owned();
            }
            Value::Array(values) => values.iter_mut().for_each(shorten),
            Value::Table(table) => table.iter_mut().for_each(|(_, value)| shorten(value)),
            _ => {}
        }
    }
    let mut lock = Value::Table(toml::from_str::<Table>(lock).expect("a lock file is TOML"));
    shorten(&mut lock);
    lock
}
