//! Compares the files of two packages. One after the other is read while it arrives, and only small files of the first one stay in memory.

use std::collections::HashMap;
use std::io::{self, Read};
use std::mem::take;
use std::ops::ControlFlow;
use std::time::{Duration, Instant};

use cratekeeper_domain::limits::{
    COMPARED_FILE_BYTES_MAX, COMPARED_FILES_MAX, COMPARED_KEPT_BYTES_MAX, COMPARED_LINES_MAX,
    COMPARED_PATHS_MAX, COMPARISON_TIME_MAX, LISTED_DIFF_BYTES_MAX, MANIFEST_BYTES_MAX,
};
use cratekeeper_domain::{
    BuildFacts, ChangedFile, FileChange, FileContent, FileDiff, Format, TextDiff,
    decode_unless_binary,
};
use sha2::{Digest, Sha256};

use super::Collector;
use super::layout::Layout;
use super::text_diff::compare_lines;

/// Time for one file, so that there is some left for the others.
const FILE_TIME_MAX: Duration = Duration::from_millis(200);
/// Tools write the files with these parts in their paths. They differ almost always, and say little.
const WRITTEN_BY_TOOLS: [&str; 10] = [
    ".cargo_vcs_info.json",
    "Cargo.lock",
    "Cargo.toml.orig",
    "PKG-INFO",
    ".dist-info/",
    ".egg-info/",
    "META-INF/",
    "go.sum",
    ".js.map",
    ".ts.map",
];

pub struct PackageDiff {
    pub facts: [BuildFacts; 2],
    /// The most interesting ones first.
    pub files: Vec<ChangedFile>,
}

/// Compares two versions of one file. `None` means that a version does not have it.
pub fn compare_contents(before: Option<FileContent>, after: Option<FileContent>) -> FileDiff {
    let bytes = |content: Option<FileContent>| match content {
        None => Some(Vec::new()),
        Some(FileContent::Bytes(bytes)) => Some(bytes),
        Some(FileContent::Download | FileContent::TooLarge) => None,
    };
    match bytes(before).zip(bytes(after)) {
        Some((before, after)) => compare(&before, &after, COMPARISON_TIME_MAX),
        None => FileDiff::Unknown,
    }
}

fn compare(before: &[u8], after: &[u8], time_max: Duration) -> FileDiff {
    let Some((before, after)) = decode_unless_binary(before).zip(decode_unless_binary(after))
    else {
        return FileDiff::Binary;
    };
    let is_long = |text: &str| text.bytes().filter(|it| *it == b'\n').count() > COMPARED_LINES_MAX;
    if is_long(&before) || is_long(&after) {
        return FileDiff::Unknown;
    }
    FileDiff::Text(compare_lines(&before, &after, Instant::now() + time_max))
}

/// A file of a package.
struct File {
    checksum: [u8; 32],
    /// `None` if the file is large.
    content: Option<Vec<u8>>,
}

/// What both packages say about themselves.
struct Package {
    layout: &'static Layout,
    facts: BuildFacts,
    has_build_script: bool,
    paths: usize,
}

impl Package {
    fn new(layout: &'static Layout) -> Package {
        Package { layout, facts: BuildFacts::default(), has_build_script: false, paths: 0 }
    }

    fn describe(&mut self, manifest: &mut dyn Read) -> io::Result<()> {
        let mut bytes = Vec::new();
        manifest.take(MANIFEST_BYTES_MAX).read_to_end(&mut bytes)?;
        self.facts = (self.layout.build_facts)(&bytes);
        Ok(())
    }

    /// Reads a file, and keeps its content if this is not larger than `bytes_max`.
    fn read(
        &mut self,
        path: &str,
        bytes: u64,
        content: &mut dyn Read,
        bytes_max: u64,
    ) -> io::Result<File> {
        self.paths += 1;
        self.has_build_script |= Some(path) == self.layout.default_build_script;
        let is_manifest = (self.layout.is_manifest)(path) && bytes <= MANIFEST_BYTES_MAX;

        let (mut hasher, mut kept) = (Sha256::new(), Vec::new());
        let mut piece = [0; 8 * 1024];
        loop {
            let length = match content.read(&mut piece) {
                Ok(0) => break,
                Ok(length) => length,
                Err(error) if error.kind() == io::ErrorKind::Interrupted => continue,
                Err(error) => return Err(error),
            };
            hasher.update(&piece[..length]);
            if bytes <= bytes_max || is_manifest {
                kept.extend_from_slice(&piece[..length]);
            }
        }

        if is_manifest {
            self.facts = (self.layout.build_facts)(&kept);
        }
        Ok(File {
            checksum: hasher.finalize().into(),
            content: (bytes <= bytes_max).then_some(kept),
        })
    }

    fn facts(self) -> BuildFacts {
        let mut facts = self.facts;
        if facts.build_script.as_deref() == self.layout.default_build_script
            && !self.has_build_script
        {
            facts.build_script = None;
        }
        facts
    }
}

/// Reads the first package.
pub struct Baseline {
    package: Package,
    files: HashMap<String, File>,
    kept_bytes: u64,
}

impl Baseline {
    pub fn new(format: Format) -> Baseline {
        Baseline { package: Package::new(Layout::of(format)), files: HashMap::new(), kept_bytes: 0 }
    }
}

impl Collector for Baseline {
    type Found = Baseline;

    fn file(
        &mut self,
        path: &str,
        bytes: u64,
        content: &mut dyn Read,
    ) -> io::Result<ControlFlow<()>> {
        let left = COMPARED_KEPT_BYTES_MAX.saturating_sub(self.kept_bytes);
        let bytes_max = COMPARED_FILE_BYTES_MAX.min(left);
        let file = self.package.read(path, bytes, content, bytes_max)?;
        self.kept_bytes += file.content.as_ref().map_or(0, Vec::len) as u64;
        self.files.insert(path.to_owned(), file);
        Ok(continue_up_to_limit(&self.package))
    }

    fn description(&mut self, content: &mut dyn Read) -> io::Result<()> {
        self.package.describe(content)
    }

    fn finish(self) -> Baseline {
        self
    }
}

fn continue_up_to_limit(package: &Package) -> ControlFlow<()> {
    if package.paths > COMPARED_PATHS_MAX {
        ControlFlow::Break(())
    } else {
        ControlFlow::Continue(())
    }
}

/// Reads the second package, and compares each file when it arrives.
pub struct ComparisonBuilder {
    /// Its files are those that have not occurred in the second package.
    before: Baseline,
    package: Package,
    changed: Vec<ChangedFile>,
    /// Places of new files in `changed`, by checksum. They may have another name in the first package.
    added: HashMap<[u8; 32], Vec<usize>>,
    time_left: Duration,
}

impl ComparisonBuilder {
    pub fn new(before: Baseline) -> ComparisonBuilder {
        ComparisonBuilder {
            package: Package::new(before.package.layout),
            before,
            changed: Vec::new(),
            added: HashMap::new(),
            time_left: COMPARISON_TIME_MAX,
        }
    }

    /// Adds a file with its content in both packages, as far as that is known.
    fn push(&mut self, path: &str, change: FileChange, contents: [Option<Vec<u8>>; 2]) {
        let began = Instant::now();
        let has_time = self.changed.len() < COMPARED_FILES_MAX && !self.time_left.is_zero();
        let mut diff = match contents {
            [Some(before), Some(after)] if has_time => {
                compare(&before, &after, self.time_left.min(FILE_TIME_MAX))
            }
            _ => FileDiff::Unknown,
        };
        self.time_left = self.time_left.saturating_sub(began.elapsed());

        if let FileDiff::Text(text) = &mut diff
            && text.lines.len() > LISTED_DIFF_BYTES_MAX
        {
            text.lines = String::new();
        }
        self.changed.push(ChangedFile { path: path.to_owned(), change, diff });
    }

    /// Adds the files that the second package does not have, unless it has them under another name.
    fn push_removed(&mut self) {
        let mut removed: Vec<_> = take(&mut self.before.files).into_iter().collect();
        removed.sort_by(|(one, _), (other, _)| one.cmp(other));
        for (path, file) in removed {
            let same = self.added.get_mut(&file.checksum).and_then(Vec::pop);
            if let Some(added) = same.and_then(|place| self.changed.get_mut(place)) {
                added.change = FileChange::Renamed { from: path };
                added.diff = FileDiff::Text(TextDiff::default());
            } else {
                let contents = [file.content, Some(Vec::new())];
                self.push(&path, FileChange::Removed, contents);
            }
        }
    }
}

impl Collector for ComparisonBuilder {
    type Found = Option<PackageDiff>;

    fn file(
        &mut self,
        path: &str,
        bytes: u64,
        content: &mut dyn Read,
    ) -> io::Result<ControlFlow<()>> {
        let file = self.package.read(path, bytes, content, COMPARED_FILE_BYTES_MAX)?;
        match self.before.files.remove(path) {
            Some(old) if old.checksum == file.checksum => {}
            Some(old) => self.push(path, FileChange::Edited, [old.content, file.content]),
            None => {
                let places = self.added.entry(file.checksum).or_default();
                places.push(self.changed.len());
                let contents = [Some(Vec::new()), file.content];
                self.push(path, FileChange::Added, contents);
            }
        }
        Ok(continue_up_to_limit(&self.package))
    }

    fn description(&mut self, content: &mut dyn Read) -> io::Result<()> {
        self.package.describe(content)
    }

    /// Returns `None` if a package has too many files.
    fn finish(mut self) -> Option<PackageDiff> {
        if self.before.package.paths.max(self.package.paths) > COMPARED_PATHS_MAX {
            return None;
        }

        self.push_removed();
        let mut files = self.changed;
        files.sort_by_cached_key(|file| {
            let is_last = WRITTEN_BY_TOOLS.iter().any(|it| file.path.contains(it));
            (is_last, file.path.clone())
        });
        Some(PackageDiff { facts: [self.before.package.facts(), self.package.facts()], files })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::contents::packing::tests::collect_from;

    type Files<'a> = &'a [(&'a str, &'a [u8])];

    fn compared(before: Files<'_>, after: Files<'_>) -> PackageDiff {
        let before = collect_from(before, Baseline::new(Format::Crate));
        let found = collect_from(after, ComparisonBuilder::new(before));
        found.expect("few files")
    }

    fn in_words(file: &ChangedFile) -> String {
        let diff = match &file.diff {
            FileDiff::Text(diff) => format!("+{} -{}", diff.added, diff.removed),
            other => format!("{other:?}"),
        };
        format!("{} {:?} {diff}", file.path, file.change)
    }

    #[test]
    fn files_are_compared_by_path_and_then_by_content() {
        let large = vec![b'a'; 1 + usize::try_from(COMPARED_FILE_BYTES_MAX).expect("a size")];
        let before: Files<'_> = &[
            (".cargo_vcs_info.json", b"1\n"),
            ("Cargo.toml", b"[package]\nlicense = 'MIT'\n"),
            ("data.bin", b"\0"),
            ("large.txt", b""),
            ("lib.rs", b"a\nb\n"),
            ("old.rs", b"moved\n"),
            ("removed.rs", b"a\n"),
            ("same.rs", b"a\n"),
        ];
        let after: Files<'_> = &[
            (".cargo_vcs_info.json", b"2\n"),
            ("Cargo.toml", b"[package]\nlicense = 'MIT'\n"),
            ("build.rs", b"fn main() {}\n"),
            ("data.bin", b"\0\0"),
            ("large.txt", &large),
            ("lib.rs", b"a\nc\n"),
            ("new.rs", b"moved\n"),
            ("same.rs", b"a\n"),
        ];
        let found = compared(before, after);
        let files: Vec<String> = found.files.iter().map(in_words).collect();
        assert_eq!(
            files,
            [
                "build.rs Added +1 -0",
                "data.bin Edited Binary",
                "large.txt Edited Unknown",
                "lib.rs Edited +1 -1",
                "new.rs Renamed { from: \"old.rs\" } +0 -0",
                "removed.rs Removed +0 -1",
                ".cargo_vcs_info.json Edited +1 -1",
            ]
        );
        let [old, new] = &found.facts;
        assert_eq!(old.license.as_deref(), Some("MIT"));
        // The manifest does not name it, but cargo would run it.
        assert_eq!(old.build_script, None);
        assert_eq!(new.build_script.as_deref(), Some("build.rs"));

        // More files than are compared, in a package that was empty.
        let paths: Vec<String> = (0..COMPARED_FILES_MAX + 10).map(|it| it.to_string()).collect();
        let many: Vec<(&str, &[u8])> =
            paths.iter().map(|path| (path.as_str(), &b"a"[..])).collect();
        let files = compared(&[], &many).files;
        assert_eq!(files.len(), many.len());
        let unknown = files.iter().filter(|file| file.diff == FileDiff::Unknown);
        assert_eq!(unknown.count(), 10);
    }
}
