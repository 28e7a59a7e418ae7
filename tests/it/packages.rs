//! Packages of other languages, with the programs that people use for them.

pub(crate) mod all_formats;
pub(crate) mod cached;
mod commands;
mod copies;
mod crates;
mod dependencies;
mod full_volume;
mod gem;
mod go;
mod listings;
pub(crate) mod maven;
pub(crate) mod names;
mod npm;
pub(crate) mod objects;
pub(crate) mod prune;
mod python;
mod readmes;
mod release_dates;
mod repeated;
mod rows;
pub(crate) mod space;
mod turned_off;

pub(crate) use copies::{a_lost_file_is_named, a_lost_machine_gets_its_packages_back};
pub(crate) use npm::{LOG_IN as NPM_LOG_IN, outdated_documents_change_nothing};
pub(crate) use python::{
    a_node_without_a_majority_does_not_redirect, wheels_keep_their_name_and_content,
    with_public_index,
};
