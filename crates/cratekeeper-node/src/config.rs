//! The configuration: defaults, then a TOML file, then `CRATEKEEPER_SECTION__KEY`, then `--set`. It is validated once, here, and
//! converted to plain values. `file` documents every key, and `settings` contains what the rest of the server uses.

mod file;
mod layers;
mod mirrors;
mod one_machine;
mod presets;
mod reference;
mod secret;
mod settings;
mod show;
mod validate;

pub(crate) use cratekeeper_client::{InvalidConfiguration, without_passwords};
pub(crate) use file::ConfigFile;
pub(crate) use layers::{
    Sources, environment, ignored_settings, is_setting, load, removed_key, snippet,
};
pub(crate) use mirrors::{LastSources, MirrorArguments, MirrorContext, MirrorPlan};
pub(crate) use one_machine::{for_one_machine, with_ca_from_environment};
pub(crate) use reference::commented;
pub(crate) use settings::{
    DrainSettings, LogFormat, LogSettings, RestoreSettings, Settings, StartSettings,
    TarballSettings,
};
pub(crate) use show::{has_secrets, json, one_line, shared_hash, toml_text};
pub(crate) use validate::{
    Stores, cluster_id, encryption, path_warning, relative_store, restored_start, stores, validate,
};
