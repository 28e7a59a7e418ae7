//! What a lock file records about one download: where its client requests it, and which content it accepts.

use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use cratekeeper_domain::Format;
use url::Url;

use crate::public::Integrity;

/// Its texts are not validated.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Pin {
    pub format: Format,
    pub name: String,
    /// Can be empty if the origin is a file.
    pub version: String,
    /// `None` for the only file of an npm version, and if a lock file of Python names no files.
    pub file: Option<String>,
    pub origin: Origin,
    /// The content must have one of them. Empty if the lock file has none.
    pub hashes: Vec<Integrity>,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub enum Origin {
    /// The registry in the client's configuration.
    Configured,
    /// The index of Python packages, or the source of gems, at this URL.
    Index(Url),
    /// Any of these indexes or sources, or the configured one.
    Indexes(Vec<Url>),
    /// Exactly this URL.
    File(Url),
}

impl Pin {
    pub(super) fn new(format: Format, name: &str, version: &str) -> Pin {
        Pin {
            format,
            name: name.to_owned(),
            version: version.to_owned(),
            file: None,
            origin: Origin::Configured,
            hashes: Vec::new(),
        }
    }

    /// Ignores text that is not an HTTP URL.
    pub(super) fn set_origin(&mut self, kind: fn(Url) -> Origin, text: &str) {
        if let Some(url) = plain_url(text) {
            self.origin = kind(url);
        }
    }

    /// With several indexes or sources, a package can come from any of them.
    pub(super) fn set_indexes(&mut self, texts: &[String]) {
        match texts {
            [only] => self.set_origin(Origin::Index, only),
            _ => self.origin = Origin::Indexes(texts.iter().flat_map(|it| plain_url(it)).collect()),
        }
    }

    /// Adds a hash such as `sha512-BASE64`, `h1:BASE64`, `sha256:HEX` or `sha256=HEX`. Ignores other text.
    pub(super) fn add_hash(&mut self, text: &str) {
        let Some((algorithm, encoded)) = text.split_once(['-', ':', '=']) else {
            return;
        };
        let decoded = [hex::decode(encoded).ok(), BASE64_STANDARD.decode(encoded).ok()];
        let mut hashes = decoded.iter().flatten();
        self.hashes.extend(hashes.find_map(|hash| Integrity::from_parts(algorithm, hash)));
    }

    /// Replaces the hashes with the strongest ones in npm's `integrity`, because clients check only those.
    pub(super) fn set_integrity(&mut self, integrity: &str) {
        self.hashes.clear();
        integrity.split(' ').for_each(|hash| self.add_hash(hash));
        let strongest = self.hashes.iter().map(|it| it.parts().1.len()).max();
        self.hashes.retain(|it| Some(it.parts().1.len()) == strongest);
    }
}

fn plain_url(text: &str) -> Option<Url> {
    let mut url = Url::parse(text).ok()?;
    url.set_fragment(None);
    // Reports show the URL, so it must not contain a password.
    let is_plain = url.set_password(None).and(url.set_username("")).is_ok();
    (is_plain && matches!(url.scheme(), "http" | "https")).then_some(url)
}
