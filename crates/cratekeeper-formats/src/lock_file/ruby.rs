//! Reads `Gemfile.lock`.

use std::collections::BTreeMap;

use cratekeeper_domain::rejection::invalid;
use cratekeeper_domain::{Format, Rejection};

use super::{LockFile, Pin};

pub(super) fn gemfile(text: &str) -> Result<LockFile, Rejection> {
    if !text.lines().any(|line| line.trim_end() == "DEPENDENCIES") {
        return invalid("it has no section `DEPENDENCIES`. `bundle lock` creates it");
    }
    let (mut section, mut remotes) = ("", Vec::<String>::new());
    let mut checksums = BTreeMap::new();
    let mut lock = LockFile::of_lines(text, "a gem, such as `rake (13.2.1)`", |file, line| {
        let entry = line.trim_start();
        // The dependencies of a gem have six spaces.
        match (line.len() - entry.len(), section) {
            (0, _) => (section, remotes) = (entry, Vec::new()),
            (2, "GEM") => remotes.extend(entry.strip_prefix("remote: ").map(str::to_owned)),
            (2, "CHECKSUMS") => {
                if let Some((gem, hashes)) = entry.split_once(") ") {
                    checksums.insert(gem.replace(" (", "-") + ".gem", hashes.to_owned());
                }
            }
            (4, "GIT" | "PLUGIN SOURCE") => {
                let (name, version) = entry.split_once(" (").unwrap_or((entry, ""));
                file.skip(name, version.split(['-', ')']).next()?);
            }
            (4, "GEM") => {
                let (name, build) = entry.strip_suffix(')')?.split_once(" (")?;
                let version = build.split('-').next()?;
                let gem = format!("{name}-{build}.gem");
                let mut pin = Pin::new(Format::Gem, name, build);
                pin.file = Some(gem.clone());
                pin.set_indexes(&remotes);
                file.pins.push(pin);
                file.add(Format::Gem, name, version, vec![gem]).ok()?;
            }
            _ => {}
        }
        Some(())
    })?;
    for pin in &mut lock.pins {
        if let Some(hashes) = pin.file.as_ref().and_then(|gem| checksums.get(gem)) {
            hashes.split(',').for_each(|hash| pin.add_hash(hash));
        }
    }
    Ok(lock)
}
