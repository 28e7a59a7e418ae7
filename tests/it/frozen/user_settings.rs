//! The changes that `setup` of an earlier release has made on a developer's computer can be undone.

use std::collections::BTreeMap;
use std::fs;

use cratekeeper_tests::{Cli, Scratch, path_text};

#[tokio::test]
async fn the_setup_of_0_5_0_can_be_undone() {
    let scratch = Scratch::new();
    let home = scratch.path();
    let files = include_str!("../../frozen/0.5.0/home.json");
    for (name, text) in serde_json::from_str::<BTreeMap<String, String>>(files).unwrap() {
        let file = home.join(name);
        fs::create_dir_all(file.parent().unwrap()).unwrap();
        fs::write(file, text.replace("{home}", path_text(home))).unwrap();
    }
    let read = |name: &str| fs::read_to_string(home.join(name)).unwrap();
    let later_edit = "\n[build]\njobs = 2\n";
    fs::write(home.join(".cargo/config.toml"), read(".cargo/config.toml") + later_edit).unwrap();

    let mut undo = Cli::new("setup --undo").into_command();
    let output = undo.env_clear().env("HOME", home).output().await.unwrap();

    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let registry = "[registries.crates]\nindex = \"sparse+https://other.invalid/index/\"\n";
    assert_eq!(read(".cargo/config.toml"), format!("{registry}{later_edit}"));
    assert_eq!(read(".cargo/credentials.toml"), "[registries.crates]\ntoken = 'theirs'\n");
    assert!(!home.join(".netrc").exists());
}
