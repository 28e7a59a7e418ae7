//! Counts the bytes and files in the layers of an image, without writing them. syft would unpack all of them, and keep each name in memory.

use std::cell::{Cell, RefCell};
use std::fs::File;
use std::io::{self, BufRead, BufReader, Read};
use std::path::PathBuf;

use anyhow::{Context, ensure};
use flate2::bufread::MultiGzDecoder;

use super::missed_files::MissedFiles;
use super::programs::has_rust_code;

/// Maximum size of all layers, both packed and unpacked.
pub(super) const GIB_MAX: u64 = 16;
const FILES_MAX: u64 = 500_000;
/// Maximum size of what describes one file. The reader of archives keeps that in memory.
const HEADER_BYTES_MAX: u64 = 1 << 20;
const GZIP: [u8; 2] = [0x1f, 0x8b];
const ZSTD: [u8; 4] = [0x28, 0xb5, 0x2f, 0xfd];

#[derive(Default)]
struct Count {
    files: Cell<u64>,
    bytes: Cell<u64>,
    /// Reading fails when `bytes` exceeds this.
    allowed_bytes: Cell<u64>,
    missed: RefCell<MissedFiles>,
}

struct CountingReader<'a> {
    unpacked: Box<dyn Read + 'a>,
    count: &'a Count,
}

/// Fails if the layers exceed a limit, if one is not an archive, or if syft would miss packages. Returns the paths of the Rust programs.
pub(super) fn check(layers: &[PathBuf]) -> anyhow::Result<Vec<String>> {
    let count = Count::default();
    for (number, layer) in (1..).zip(layers) {
        let packed = BufReader::new(File::open(layer)?);
        let counted = count.add(packed);
        counted.with_context(|| format!("cannot read layer {number}"))?;
    }
    let missed = count.missed.into_inner();
    missed.check()?;
    Ok(missed.programs())
}

impl Count {
    fn add(&self, mut packed: impl BufRead) -> anyhow::Result<()> {
        // Like syft, this ignores the type that the manifest names.
        let start = packed.fill_buf()?;
        let unpacked: Box<dyn Read> = match (start.starts_with(&GZIP), start.starts_with(&ZSTD)) {
            (true, _) => Box::new(MultiGzDecoder::new(packed)),
            (_, true) => Box::new(zstd::Decoder::with_buffer(packed)?),
            _ => Box::new(packed),
        };
        let mut archive = tar::Archive::new(CountingReader { unpacked, count: self });

        let mut missed = self.missed.borrow_mut();
        missed.start_layer();
        self.allow(0)?;
        for entry in archive.entries()? {
            self.files.set(self.files.get() + 1);
            ensure!(self.files.get() <= FILES_MAX, "the image has more than {FILES_MAX} files");

            let mut file = entry?;
            let is_hard_link = file.header().entry_type().is_hard_link();
            let target = file.link_name()?.filter(|_| is_hard_link).map(PathBuf::from);
            let path = file.path()?.into_owned();
            missed.add(&path, target.as_deref());
            if file.size() > 0 {
                self.allow(file.size())?;
                if has_rust_code(&mut file)? {
                    missed.add_program(&path);
                }
                io::copy(&mut file, &mut io::sink())?;
            }
            self.allow(0)?;
        }
        // syft also unpacks what follows the end of the archive.
        io::copy(&mut archive.into_inner(), &mut io::sink())?;
        Ok(())
    }

    /// Allows reading a file of this size, and the next header.
    fn allow(&self, file_bytes: u64) -> anyhow::Result<()> {
        let bytes = self.bytes.get().saturating_add(file_bytes);
        ensure!(bytes <= GIB_MAX << 30, "the image unpacks to more than {GIB_MAX} GiB");
        self.allowed_bytes.set(bytes + HEADER_BYTES_MAX);
        Ok(())
    }
}

impl Read for CountingReader<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let (read, count) = (self.unpacked.read(buffer)?, self.count);
        count.bytes.set(count.bytes.get() + read as u64);
        if count.bytes.get() > count.allowed_bytes.get() {
            return Err(io::Error::other("it has more than 1 MiB between two files"));
        }
        Ok(read)
    }
}

#[cfg(test)]
mod tests {
    use insta::assert_snapshot;
    use tar::{Builder, Header};

    use super::*;

    fn archive(name: &str, bytes: usize) -> Vec<u8> {
        let (mut builder, mut header) = (Builder::new(Vec::new()), Header::new_gnu());
        header.set_size(bytes as u64);
        let content = vec![7; bytes];
        builder.append_data(&mut header, name, &*content).unwrap();
        builder.into_inner().unwrap()
    }

    #[test]
    fn all_layers_count_towards_the_limits() {
        let (count, layer) = (Count::default(), archive("large", 3 << 20));
        count.add(&*layer).unwrap();
        count.add(&*zstd::encode_all(&*layer, 1).unwrap()).unwrap();
        assert_eq!(count.files.get(), 2);
        assert_eq!(count.bytes.get(), 2 * layer.len() as u64);

        count.bytes.set((GIB_MAX << 30) - (1 << 20));
        assert_snapshot!(count.add(&*layer).unwrap_err(), @"the image unpacks to more than 16 GiB");
    }

    #[test]
    fn names_and_what_follows_the_archive_have_a_limit() {
        let padded = [archive("small", 1), vec![0; 2 << 20]].concat();
        for layer in [archive(&"n".repeat(2 << 20), 1), padded] {
            let error = Count::default().add(&*layer).unwrap_err();
            assert_eq!(error.to_string(), "it has more than 1 MiB between two files");
        }
    }
}
