//! The form in which blob storage keeps a list: sorted JSON with gzip. It names neither release nor time, so equal lists have equal checksums.

use std::collections::BTreeSet;
use std::io::{self, Read, Write};

use flate2::Compression;
use flate2::read::GzDecoder;
use flate2::write::GzEncoder;
use serde::de::{DeserializeOwned, IgnoredAny};
use serde::{Deserialize, Serialize};

use super::{Component, OperatingSystem, SBOM_BYTES_MAX, Sbom};

/// Changes if older releases would misread a list. They ignore new fields.
const VERSION: u32 = 1;
/// Maximum size without compression. Each component repeats its distribution, so this is more than an upload can have.
const JSON_BYTES_MAX: u64 = 4 * SBOM_BYTES_MAX as u64;

#[derive(Serialize, Deserialize)]
struct StoredList<Licenses> {
    version: u32,
    systems: BTreeSet<OperatingSystem>,
    without_url: u32,
    components: Vec<(Component, Licenses)>,
    /// Entries with a name, but no package URL. 0.5.0 lacks this field and could not hide them, so `without_url` counts them, too.
    others: Option<Vec<(Component, Licenses)>>,
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    local_crates: BTreeSet<Component>,
    #[serde(skip_serializing_if = "Option::is_none")]
    programs: Option<BTreeSet<String>>,
}

impl Sbom {
    pub fn into_stored(self) -> io::Result<Vec<u8>> {
        let (others, components): (Vec<_>, _) =
            self.components.into_iter().partition(|(it, _)| it.kind.is_empty());
        let list = StoredList {
            version: VERSION,
            systems: self.systems,
            without_url: others.iter().fold(self.nameless, |count, _| count.saturating_add(1)),
            components,
            others: Some(others),
            local_crates: self.local_crates,
            programs: self.programs,
        };
        let mut encoder = GzEncoder::new(Vec::new(), Compression::default());
        encoder.write_all(&serde_json::to_vec(&list)?)?;
        encoder.finish()
    }

    pub fn from_stored(bytes: &[u8]) -> io::Result<Sbom> {
        Sbom::decode(bytes, |licenses| licenses)
    }

    /// Faster than [`Sbom::from_stored`], and enough for a comparison with advisories.
    pub fn from_stored_without_licenses(bytes: &[u8]) -> io::Result<Sbom> {
        Sbom::decode(bytes, |_: IgnoredAny| BTreeSet::new())
    }

    fn decode<L: DeserializeOwned>(
        bytes: &[u8],
        to_set: impl Fn(L) -> BTreeSet<String>,
    ) -> io::Result<Sbom> {
        // It is faster to validate the entire text than each string in it.
        let mut json = String::new();
        let mut decoder = GzDecoder::new(bytes).take(JSON_BYTES_MAX);
        decoder.read_to_string(&mut json)?;

        let list: StoredList<L> = serde_json::from_str(&json)?;
        if list.version != VERSION {
            return Err(io::Error::other("a newer release has stored this list"));
        }
        let entries = list.components.into_iter();
        let mut sbom = Sbom {
            components: entries.map(|(it, licenses)| (it, to_set(licenses))).collect(),
            systems: list.systems,
            nameless: list.without_url,
            local_crates: list.local_crates,
            programs: list.programs,
        };
        if list.others.is_none() {
            sbom.infer_doubts();
        }
        for (component, licenses) in list.others.into_iter().flatten() {
            sbom.nameless = sbom.nameless.saturating_sub(1);
            sbom.add(component, to_set(licenses));
        }
        Ok(sbom)
    }
}
