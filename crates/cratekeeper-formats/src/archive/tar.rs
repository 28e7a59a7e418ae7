//! Tar archives with extensions for long paths, as Python and Ruby write them.

use std::collections::HashSet;
use std::io::{self, Read};
use std::ops::ControlFlow;

use cratekeeper_domain::limits::PATH_BYTES_MAX;
use cratekeeper_domain::rejection::{invalid, too_large};
use cratekeeper_domain::{BoundedReader, Rejection, read_raw_entries, shown};
use tar::{Archive, Entry, EntryType, PaxExtensions};

use super::hashed::HashingReader;
use super::paths::{Paths, stays_inside, validate, without_dots};
use super::{Arrival, corrupt, unpacks_to_too_much};

/// Maximum size of the extensions of one file. They also contain times and names of users.
const EXTENSION_BYTES_MAX: u64 = 64 * 1024;

/// Reads an unpacked archive completely. Passes each file to `add`, with a path that cannot lead out of the package. Links have no content.
pub fn read_all<R: Read>(
    unpacked: R,
    bytes_max: u64,
    mut add: impl FnMut(&str, &mut dyn Read) -> Result<(), Rejection>,
) -> Result<(), Rejection> {
    read(unpacked, bytes_max, Rules::Strict, |path, _, content| add(path, content))
}

/// Like [`read_all`]. Of an import, it passes each file only once, and links name their target.
pub(crate) fn read_arrived<R: Read>(
    arrival: Arrival,
    unpacked: R,
    bytes_max: u64,
    add: impl FnMut(&str, &mut dyn Read) -> Result<(), Rejection>,
) -> Result<(), Rejection> {
    match arrival {
        Arrival::Publish => read_all(unpacked, bytes_max, add),
        Arrival::Import => read_each_once(unpacked, bytes_max, Rules::Lenient, add),
    }
}

/// Passes each file of an npm tarball once, with the path at which npm installs it. Even a publish may repeat a file, because pnpm 7 can pack both
/// `package/./dist/index.js` and `package/dist/index.js`.
pub(crate) fn read_npm<R: Read>(
    unpacked: R,
    bytes_max: u64,
    add: impl FnMut(&str, &mut dyn Read) -> Result<(), Rejection>,
) -> Result<(), Rejection> {
    read_each_once(unpacked, bytes_max, Rules::Npm, add)
}

fn read_each_once<R: Read>(
    unpacked: R,
    bytes_max: u64,
    rules: Rules,
    mut add: impl FnMut(&str, &mut dyn Read) -> Result<(), Rejection>,
) -> Result<(), Rejection> {
    let mut seen = Paths::default();
    read(unpacked, bytes_max, rules, |packed, kind, content| {
        let path = rules.installed_path(packed)?;
        let (first, mut hashed) = (seen.get(path).copied(), HashingReader::new(content));
        if first.is_none() {
            add(path, &mut hashed)?;
        }
        let checksum = hashed.finish().map_err(|it| corrupt(&it))?;
        if first == Some((kind, checksum)) {
            return Ok(());
        }
        seen.add(path, (kind, checksum))
    })
}

/// Like [`read_all`], but rejects links.
pub fn read_files<R: Read>(
    unpacked: R,
    bytes_max: u64,
    mut add: impl FnMut(&str, &mut dyn Read) -> Result<(), Rejection>,
) -> Result<(), Rejection> {
    read(unpacked, bytes_max, Rules::NoLinks, |path, _, content| add(path, content))
}

/// Passes path, size and content of each file of an accepted archive to `show`, so that people see the files that were validated. Other readers
/// skip some kinds of files, or choose another one of two paths. The content of a link names its target.
pub(crate) fn show_all(
    unpacked: impl Read,
    show: impl FnMut(&str, u64, &mut dyn Read) -> io::Result<ControlFlow<()>>,
) -> io::Result<()> {
    show_each_once(unpacked, Rules::Lenient, show)
}

/// Like [`show_all`], with the paths at which npm installs the files.
pub(crate) fn show_npm(
    unpacked: impl Read,
    mut show: impl FnMut(&str, u64, &mut dyn Read) -> io::Result<ControlFlow<()>>,
) -> io::Result<()> {
    let mut seen = HashSet::new();
    show_each_once(unpacked, Rules::Npm, |packed, bytes, content| {
        match Rules::Npm.installed_path(packed) {
            Ok(path) if seen.insert(path.to_owned()) => show(path, bytes, content),
            // Release 0.3.0 accepted `package/a/b` and `./a/b` with different content. The later one gets a path that no other file can have.
            Ok(path) => show(&format!("./{path}"), bytes, content),
            Err(_) => Ok(ControlFlow::Continue(())),
        }
    })
}

fn show_each_once(
    unpacked: impl Read,
    rules: Rules,
    mut show: impl FnMut(&str, u64, &mut dyn Read) -> io::Result<ControlFlow<()>>,
) -> io::Result<()> {
    let mut seen = HashSet::new();
    let mut add = |path: &str, _, bytes, content: &mut dyn Read| {
        // An archive can repeat a file, but only with the same content.
        if !seen.insert(path.to_owned()) {
            return Ok(ControlFlow::Continue(()));
        }
        show(path, bytes, content).map_err(|it| corrupt(&it))
    };
    let shown = read_entries(&mut Archive::new(unpacked), rules, &mut add);
    shown.map_err(|rejection| io::Error::other(rejection.sentence))
}

#[derive(Clone, Copy, PartialEq)]
enum Rules {
    /// Links are files that name their target, and paths can contain `/./`.
    Lenient,
    /// Like `Lenient`, but a leading `.` is the first folder.
    Npm,
    /// Links are files without content.
    Strict,
    NoLinks,
}

impl Rules {
    fn is_lenient(self) -> bool {
        matches!(self, Rules::Lenient | Rules::Npm)
    }

    /// Validates the path of an entry. Returns `None` for the root of the archive.
    fn packed_path(self, mut raw: Vec<u8>) -> Result<Option<String>, Rejection> {
        if self.is_lenient() {
            raw = without_dots(&raw);
        }
        // `tar -c .` writes it before every path.
        let path = raw.strip_prefix(b"./").unwrap_or(&raw);
        if path.is_empty() || path == b"." {
            return Ok(None);
        }
        let keeps_dot = self == Rules::Npm && raw.starts_with(b"./");
        let folder = if keeps_dot { "./" } else { "" };
        Ok(Some(format!("{folder}{}", validate(path)?)))
    }

    /// Omits the first folder for npm, whatever its name is.
    fn installed_path(self, packed: &str) -> Result<&str, Rejection> {
        if self != Rules::Npm {
            return Ok(packed);
        }
        let Some((_, path)) = packed.split_once('/') else {
            return invalid(format!(
                "the tarball contains the file `{}` outside of a folder such as `package`; pack it again with your package manager",
                shown(packed)
            ));
        };
        Ok(path)
    }
}

fn read<R: Read>(
    unpacked: R,
    bytes_max: u64,
    rules: Rules,
    mut add: impl FnMut(&str, EntryType, &mut dyn Read) -> Result<(), Rejection>,
) -> Result<(), Rejection> {
    let mut archive =
        Archive::new(BoundedReader { inner: unpacked, left: bytes_max, exceeded: false });
    let mut add_all = |path: &str, kind, _, content: &mut dyn Read| {
        add(path, kind, content).map(ControlFlow::Continue)
    };
    let read = read_entries(&mut archive, rules, &mut add_all);
    let mut unpacked = archive.into_inner();
    let ended = read.and_then(|()| must_end(&mut unpacked));
    if unpacked.exceeded {
        return unpacks_to_too_much(bytes_max);
    }
    ended
}

/// Reads until the end, where a compressed archive has its checksum. Some programs ignore a single block of zeros, and would find files after it.
fn must_end(unpacked: &mut impl Read) -> Result<(), Rejection> {
    let mut buffer = [0; 8192];
    loop {
        match unpacked.read(&mut buffer).map_err(|it| corrupt(&it))? {
            0 => return Ok(()),
            read if buffer[..read].iter().all(|byte| *byte == 0) => {}
            _ => return invalid("the archive contains data after its end"),
        }
    }
}

fn read_entries<R: Read>(
    archive: &mut Archive<R>,
    rules: Rules,
    add: &mut impl FnMut(&str, EntryType, u64, &mut dyn Read) -> Result<ControlFlow<()>, Rejection>,
) -> Result<(), Rejection> {
    let mut extension = Extension::default();
    for entry in read_raw_entries(archive).map_err(|it| corrupt(&it))? {
        let mut entry = entry.map_err(|it| corrupt(&it))?;
        let kind = entry.header().entry_type();
        if kind.is_gnu_longname() {
            extension.path = Some(long_name(&mut entry)?);
            continue;
        } else if kind.is_gnu_longlink() {
            extension.target = Some(long_name(&mut entry)?);
            continue;
        } else if kind.is_pax_local_extensions() {
            extension.read_pax(&content(&mut entry)?);
            continue;
        } else if kind.is_pax_global_extensions() {
            // Git writes the ID of the commit.
            continue;
        }
        let Extension { path, target, bytes } = std::mem::take(&mut extension);
        if bytes.is_some_and(|bytes| bytes != entry.size()) {
            return invalid("the archive contains an entry with two sizes");
        }
        let raw = path.unwrap_or_else(|| entry.path_bytes().into_owned());
        let packed = rules.packed_path(raw)?;
        let Some(path) = packed.as_deref() else {
            continue;
        };
        if kind.is_dir() {
            continue;
        }
        let flow = if kind.is_symlink() || kind.is_hard_link() {
            if rules == Rules::NoLinks {
                return invalid(format!(
                    "the archive contains the link `{}`; replace it by a file",
                    shown(path)
                ));
            }
            let target = target.or_else(|| entry.link_name_bytes().map(Into::into));
            let target = String::from_utf8(target.unwrap_or_default()).unwrap_or_default();
            // The target of a hard link is a path in the archive.
            let from = if kind.is_symlink() { path } else { "" };
            if target.is_empty() || !stays_inside(from, &target) {
                return invalid(format!(
                    "the archive contains the link `{}`, which can point outside the package",
                    shown(path)
                ));
            }
            let text = rules.is_lenient().then(|| format!("A link to {target}\n"));
            let text = text.unwrap_or_default();
            add(path, kind, text.len() as u64, &mut text.as_bytes())?
        } else if kind.is_file() || kind.is_contiguous() {
            add(path, kind, entry.size(), &mut entry)?
        } else {
            return invalid(format!(
                "the archive contains `{}`, which is neither a file nor a link",
                shown(path)
            ));
        };
        if flow.is_break() {
            break;
        }
    }
    Ok(())
}

/// What the next entry has instead of the short texts in its header.
#[derive(Default)]
struct Extension {
    path: Option<Vec<u8>>,
    target: Option<Vec<u8>>,
    bytes: Option<u64>,
}

impl Extension {
    fn read_pax(&mut self, records: &[u8]) {
        for record in PaxExtensions::new(records).flatten() {
            let value = || Some(record.value_bytes().to_vec());
            match record.key_bytes() {
                b"path" => self.path = value(),
                b"linkpath" => self.target = value(),
                b"size" => self.bytes = record.value().ok().and_then(|it| it.parse().ok()),
                _ => {}
            }
        }
    }
}

fn long_name<R: Read>(entry: &mut Entry<'_, R>) -> Result<Vec<u8>, Rejection> {
    let mut name = content(entry)?;
    while name.last() == Some(&0) {
        name.pop();
    }
    Ok(name)
}

fn content<R: Read>(entry: &mut Entry<'_, R>) -> Result<Vec<u8>, Rejection> {
    if EXTENSION_BYTES_MAX < entry.size() {
        return too_large(format!(
            "the archive contains a path that is too long: maximum {PATH_BYTES_MAX} bytes"
        ));
    }
    let mut content = Vec::new();
    entry.read_to_end(&mut content).map_err(|it| corrupt(&it))?;
    Ok(content)
}

#[cfg(test)]
mod tests {
    use flate2::read::GzDecoder;
    use insta::assert_snapshot;

    use super::*;
    use crate::archive::test_archives::tar_gz;

    fn files(archive: &[u8]) -> String {
        let mut files = Vec::new();
        let read = read_all(GzDecoder::new(archive), 10_000, |path, content| {
            let mut text = String::new();
            content.read_to_string(&mut text).map_err(|it| corrupt(&it))?;
            files.push(format!("{path}={text}"));
            Ok(())
        });
        match read {
            Ok(()) => files.join(" "),
            Err(refused) => format!("{:?}: {refused}", refused.kind),
        }
    }

    #[test]
    fn long_paths_and_links_inside_are_read() {
        let long = format!("kit/{}", "a".repeat(200));
        let archive = tar_gz(&[(&long, b"one"), ("kit/b/c", b"-> ../d"), ("kit/e", b"-> f/../d")]);
        assert_eq!(files(&archive), format!("{long}=one kit/b/c= kit/e="));
    }

    #[test]
    fn only_npm_counts_a_dot_as_the_first_folder() {
        let archive = tar_gz(&[("kit/a/b", b"1"), ("./a/c", b"2"), ("./a/b", b"3")]);
        assert_eq!(files(&archive), "kit/a/b=1 a/c=2 a/b=3");
        let mut found = Vec::new();
        let walked = show_npm(GzDecoder::new(&archive[..]), |path, _, content| {
            found.push(format!("{path}={}", io::read_to_string(content)?));
            Ok(ControlFlow::Continue(()))
        });
        walked.unwrap();
        assert_eq!(found, ["a/b=1", "a/c=2", "./a/b=3"]);
    }

    #[test]
    fn no_program_finds_files_after_the_end() {
        let mut archive = Vec::new();
        let packed = tar_gz(&[("kit/a", b"one")]);
        GzDecoder::new(&packed[..]).read_to_end(&mut archive).unwrap();
        let read = |archive: &[u8]| read_all(archive, 10_000, |_, _| Ok(()));
        let padded = [&archive[..], &[0; 4096]].concat();
        assert_eq!(read(&padded), Ok(()));
        let two = [&archive[..1536], &archive].concat();
        assert_snapshot!(read(&two).unwrap_err(), @"the archive contains data after its end");
    }

    #[test]
    fn nothing_leads_out_of_the_package() {
        let of = |path, content: &[u8]| files(&tar_gz(&[(path, content)]));
        assert_snapshot!(of("kit/a", b"-> ../../etc"), @"Invalid: the archive contains the link `kit/a`, which can point outside the package");
        assert_snapshot!(of("kit/a", b"-> /etc/passwd"), @"Invalid: the archive contains the link `kit/a`, which can point outside the package");
        assert_snapshot!(of("kit/b\\..\\..\\c", b""), @r"Invalid: the archive contains the path `kit/b\..\..\c`, which is too long or can point outside the package; rename the file");
        assert_snapshot!(of("kit/a", &[b'x'; 20_000]), @"TooLarge: the archive is too large: it unpacks to more than 10000 bytes");
    }
}
