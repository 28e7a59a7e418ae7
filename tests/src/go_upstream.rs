//! A public proxy for Go modules, with a checksum database that has its own key. It shares no code with the registry, and the real `go` verifies it.

use aws_lc_rs::signature::{Ed25519KeyPair, KeyPair};
use base64::Engine;
use base64::prelude::BASE64_STANDARD;
use parking_lot::Mutex;
use sha2::{Digest, Sha256};
use toml::Table;

use crate::file_upstream::FileUpstream;
use crate::http_server::Reply;
use crate::wheel::zip;

const DATABASE: &str = "sum.example.net";
const WIDTH: usize = 256;

type Hash = [u8; 32];

#[derive(Debug)]
pub struct GoUpstream {
    pub files: FileUpstream,
    key: Ed25519KeyPair,
    /// The hashes of all records. There must be fewer than 65,536.
    leaves: Mutex<Vec<Hash>>,
}

impl GoUpstream {
    /// Starts with the well-known package for which the check of an upstream asks.
    pub async fn like_public() -> GoUpstream {
        let upstream = GoUpstream::start().await;
        upstream.publish("golang.org/x/text", "v0.1.0", &[]);
        upstream
    }

    pub async fn start() -> GoUpstream {
        let upstream = GoUpstream {
            files: FileUpstream::start().await,
            key: Ed25519KeyPair::from_seed_unchecked(&[7; 32]).expect("a seed has 32 bytes"),
            leaves: Mutex::default(),
        };
        upstream.write("supported", Vec::new());
        upstream.grow(300);
        upstream
    }

    /// The settings of a mirror, for `upstream.NAME`. With the URL of the database, no fault makes the mirror look for it elsewhere.
    pub fn settings(&self) -> Table {
        let mut settings = self.files.settings("go");
        let database = format!("{} {}/sumdb/{DATABASE}", self.database(), self.files.url());
        settings.insert("checksum_database".to_owned(), database.into());
        settings
    }

    /// The value of `GOSUMDB`.
    pub fn database(&self) -> String {
        let (hash, key) = (hex::encode(self.key_hash()), self.public_key());
        format!("{DATABASE}+{hash}+{}", BASE64_STANDARD.encode(key))
    }

    /// Adds a version whose commit is years old. Its package `lib` imports that of each dependency, and has the constant `Version`.
    pub fn publish(&self, module: &str, version: &str, dependencies: &[(&str, &str)]) {
        self.publish_with(module, version, dependencies, "");
    }

    /// The same with further lines in its `go.mod`.
    pub fn publish_with(
        &self,
        module: &str,
        version: &str,
        dependencies: &[(&str, &str)],
        lines: &str,
    ) {
        let mut go_mod = format!("module {module}\n{lines}");
        let mut source = "package lib\n".to_owned();
        for (name, needed) in dependencies {
            go_mod += &format!("require {name} {needed}\n");
            source += &format!("import _ \"{name}/lib\"\n");
        }
        source += &format!("const Version = \"{version}\"\n");
        let [go_mod_path, source_path] =
            ["go.mod", "lib/lib.go"].map(|file| format!("{module}@{version}/{file}"));
        let all = [(&*go_mod_path, &*go_mod), (&*source_path, &*source)];
        // Only modules without a `go.mod` can be incompatible.
        let files = &all[usize::from(version.ends_with("+incompatible"))..];
        let (archive_sum, go_mod_sum) = (go_sum(files), go_sum(&[("go.mod", &go_mod)]));
        let record =
            format!("{module} {version} {archive_sum}\n{module} {version}/go.mod {go_mod_sum}\n");
        let (number, signed) = self.append(&[&record]);
        let lookup = format!("lookup/{}", escape(&format!("{module}@{version}")));
        self.write(&lookup, format!("{number}\n{record}\n{signed}").into());

        let path = |ending: &str| escape(&format!("/{module}/@v/{version}.{ending}"));
        self.files.write_file(&path("zip"), zip(files));
        self.files.write_file(&path("mod"), go_mod);
        self.point(module, &format!("@v/{version}.info"), version);
        self.point(module, "@latest", version);
        let list_path = escape(&format!("/{module}/@v/list"));
        let mut list = self.files.read(&list_path).unwrap_or_default().to_vec();
        if !version.starts_with("v0.0.0-") {
            list.extend(format!("{version}\n").bytes());
        }
        self.files.write_document(&list_path, list);
    }

    /// Writes the description of a version to a path below its module, such as `@v/main.info`.
    pub fn point(&self, module: &str, path: &str, version: &str) {
        let info = format!(r#"{{"Version":"{version}","Time":"2020-01-01T00:00:00Z"}}"#);
        let escaped = escape(&format!("/{module}/{path}"));
        self.files.write_document(&escaped, info);
    }

    /// Returns 404 for the list and keeps all versions, as the public proxy does if it cannot reach the repository.
    pub fn forget_list(&self, module: &str) {
        for path in ["@v/list", "@latest"] {
            self.files.remove(&escape(&format!("/{module}/{path}")));
        }
    }

    /// Refuses these paths below a module as the public proxy refuses malware, until the upstream recovers.
    pub fn take_down(&self, module: &str, paths: &[&str]) {
        for path in paths {
            let refusal =
                Reply::body("SECURITY ERROR\nThis module is malicious.\n").with_status(403);
            let whole = escape(&format!("/{module}/{path}"));
            self.files.reply(&whole, refusal.header("content-type", "text/plain; charset=utf-8"));
        }
    }

    /// Adds records about other modules.
    pub fn grow(&self, records: usize) {
        let size = self.leaves.lock().len();
        let texts: Vec<_> = (size..size + records).map(|it| format!("{it}\n")).collect();
        self.append(&Vec::from_iter(texts.iter().map(String::as_str)));
    }

    /// Replaces the newest record by another one, and signs that, too.
    pub fn fork(&self) {
        self.leaves.lock().pop();
        self.append(&["forged\n"]);
    }

    /// Returns the number of the first record, and the new signed size.
    fn append(&self, records: &[&str]) -> (usize, String) {
        let mut leaves = self.leaves.lock();
        let number = leaves.len();
        leaves.extend(records.iter().map(|it| hash(&[&[0], it.as_bytes()])));
        let (full_tiles, _) = leaves.as_chunks::<WIDTH>();
        let above: Vec<Hash> = full_tiles.iter().map(|tile| root(tile)).collect();
        for (level, hashes) in [&*leaves, &above].into_iter().enumerate() {
            for (index, tile) in hashes.chunks(WIDTH).enumerate() {
                let mut path = format!("tile/8/{level}/{index:03}");
                // As the protocol allows, partial forms disappear when a tile is full.
                match tile.len() {
                    WIDTH => self.files.remove(&format!("/sumdb/{DATABASE}/{path}.p")),
                    width => path += &format!(".p/{width}"),
                }
                self.write(&path, tile.concat());
            }
        }
        let (size, root) = (leaves.len(), BASE64_STANDARD.encode(root(&leaves)));
        let text = format!("go.sum database tree\n{size}\n{root}\n");
        let signature = [&self.key_hash(), self.key.sign(text.as_bytes()).as_ref()].concat();
        let signed = format!("{text}\n— {DATABASE} {}\n", BASE64_STANDARD.encode(signature));
        self.write("latest", signed.clone().into());
        (number, signed)
    }

    fn write(&self, path: &str, content: Vec<u8>) {
        let whole = format!("/sumdb/{DATABASE}/{path}");
        self.files.write_document(&whole, content);
    }

    fn public_key(&self) -> Vec<u8> {
        [&[1], self.key.public_key().as_ref()].concat()
    }

    fn key_hash(&self) -> Vec<u8> {
        hash(&[DATABASE.as_bytes(), b"\n", &self.public_key()])[..4].to_vec()
    }
}

fn escape(text: &str) -> String {
    let letters = text.chars().map(|letter| match letter {
        'A'..='Z' => format!("!{}", letter.to_ascii_lowercase()),
        _ => letter.to_string(),
    });
    letters.collect()
}

fn hash(parts: &[&[u8]]) -> Hash {
    Sha256::digest(parts.concat()).into()
}

/// The files are sorted by their names.
pub fn go_sum(files: &[(&str, &str)]) -> String {
    let lines = files
        .iter()
        .map(|(name, content)| format!("{}  {name}\n", hex::encode(hash(&[content.as_bytes()]))));
    let listing: String = lines.collect();
    format!("h1:{}", BASE64_STANDARD.encode(hash(&[listing.as_bytes()])))
}

fn root(leaves: &[Hash]) -> Hash {
    if let [only] = leaves {
        return *only;
    }
    let (left, right) = leaves.split_at(leaves.len().next_power_of_two() / 2);
    hash(&[&[1], &root(left), &root(right)])
}
