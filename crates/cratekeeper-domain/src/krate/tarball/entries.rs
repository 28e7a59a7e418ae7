//! Reads the entries of a tar archive for validation.

use std::io::{self, Read};

use tar::{Archive, Entry};

/// Returns all entries, including extensions. The library would otherwise read extensions of any size into memory, and apply them unchecked.
pub fn read_raw_entries<R: Read>(
    archive: &mut Archive<R>,
) -> io::Result<impl Iterator<Item = io::Result<Entry<'_, R>>>> {
    Ok(archive.entries()?.raw(true).map(|entry| entry.and_then(verify_checksum)))
}

/// The library also accepts a sum of signed bytes. Clients such as cargo 1.95 do not, so they could not unpack what we have validated.
fn verify_checksum<R: Read>(entry: Entry<'_, R>) -> io::Result<Entry<'_, R>> {
    let mut expected = entry.header().clone();
    expected.set_cksum();

    if expected.cksum()? == entry.header().cksum()? {
        Ok(entry)
    } else {
        Err(io::Error::other("archive header checksum mismatch"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_checksum_of_signed_bytes_is_rejected() {
        let is_accepted = |header: &tar::Header| {
            let mut archive = Archive::new(&header.as_bytes()[..]);
            read_raw_entries(&mut archive).unwrap().next().unwrap().is_ok()
        };
        let mut header = tar::Header::new_gnu();
        header.set_path("café").unwrap();
        header.set_size(0);
        header.set_cksum();
        assert!(is_accepted(&header));

        // Both bytes of `é` are negative.
        let signed = format!("{:07o}\0", header.cksum().unwrap() - 2 * 256);
        header.as_old_mut().cksum.copy_from_slice(signed.as_bytes());
        assert!(!is_accepted(&header));
    }
}
