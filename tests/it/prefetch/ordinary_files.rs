//! Lock files as projects have them: with includes, local archives, and packages from other indexes.

use std::fs;

use cratekeeper_tests::{NpmPackage, NpmUpstream, PypiUpstream, Setup, Wheel};
use serde_json::json;

/// Returns an entry of `uv.lock`.
fn locked(name: &str, version: &str, index: &str) -> String {
    let url = format!("https://{index}.example.net");
    format!(
        "[[package]]\nname = '{name}'\nversion = '{version}'\nsource = {{ registry = '{url}' }}\nwheels = [{{ url = '{url}/{name}-{version}-py3-none-any.whl' }}]\n"
    )
}

#[tokio::test(flavor = "multi_thread")]
async fn a_prefetch_accepts_what_the_clients_accept() {
    let (npm, pypi) = (NpmUpstream::start().await, PypiUpstream::start().await);
    npm.add(&NpmPackage::new("@kit/a_b", "2.0.0"));
    pypi.add(&Wheel::new("frame", "2.0"));
    pypi.add(&Wheel::new("pad", "1.0"));
    let setup = Setup::nodes(1)
        .set("packages.formats", vec!["npm", "pypi"])
        .set("upstream.npm", npm.settings())
        .set("upstream.pypi", pypi.settings());
    let cluster = setup.start().await;
    let write = |name: &str, text: &str| {
        let path = cluster.scratch.path().join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(&path, text).unwrap();
        path.display().to_string()
    };

    write("more/base.in", "pad==1.0\n--requirement=../dev.txt\n");
    let pip = "-r more/base.in\nframe==2.0\t# why\nvendor/a.whl\nb-1.0.tar.gz\nlibs/c[x]\n";
    let packages = json!({"@kit/a_b@2.0.0_@c+d@1.0.0": {}});
    let deno_3 = json!({"version": "3", "packages": {"npm": packages}});
    let deno_5 = json!({"version": "5", "npm": packages, "jsr": {"@std/fs@1.0.0": {}}});
    let frame = locked("frame", "2.0", "main");
    let torch = locked("pad", "1.0", "gpu") + &locked("torch", "2.0+cpu", "gpu");
    for (name, text, count) in [
        ("dev.txt", pip.to_owned(), 2),
        ("requirements-dev.lock", "-e file:.\npad==1.0".to_owned(), 1),
        ("deno.lock", deno_3.to_string(), 1),
        ("deno.lock", deno_5.to_string(), 1),
        ("uv.lock", locked("own", "1.0", "other") + &frame, 1),
        ("uv.lock", torch + &frame, 2),
    ] {
        let command = ["upstream", "prefetch", &write(name, &text)];
        let expected = format!("fetched versions: {count} of {count}\n");
        assert_eq!(cluster.cli(&command).ok().await, expected, "{text}");
    }

    for (name, text, reason) in [
        ("uv.lock", locked("gone", "1.0", "main") + &frame, "pypi:gone@1.0: "),
        ("uv.lock", locked("gone", "1.0", "main"), "pypi:gone@1.0: "),
        ("dev.txt", "-r lost.txt".to_owned(), "lost.txt"),
        ("dev.txt", format!("-r {}/a.txt", pypi.url()), "includes a URL"),
    ] {
        let command = ["upstream", "prefetch", &write(name, &text)];
        let refused = cluster.cli(&command).fails().await;
        assert!(refused.contains(reason), "{refused}");
    }
}
