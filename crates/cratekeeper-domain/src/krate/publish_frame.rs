//! The body of `PUT /api/v1/crates/new`: two length-prefixed parts, cargo's JSON and the tarball.

use crate::rejection::{Rejection, invalid, too_large};

/// Incremental parser for the body. Pass it the bytes as they arrive; it returns those of the tarball, for the caller to store.
#[derive(Debug)]
pub struct PublishFrame {
    json_bytes_max: u32,
    tarball_bytes_max: u32,
    part: Part,
    json: Vec<u8>,
}

#[derive(Debug)]
enum Part {
    JsonLength(Length),
    Json { missing: u32 },
    TarballLength(Length),
    Tarball { missing: u32 },
}

/// A length of four bytes, little-endian, as far as it has arrived.
#[derive(Debug, Default)]
struct Length {
    bytes: [u8; 4],
    filled: usize,
}

impl Length {
    fn take(&mut self, piece: &mut &[u8]) -> Option<u32> {
        while self.filled < self.bytes.len() {
            let (first, rest) = piece.split_first()?;
            self.bytes[self.filled] = *first;
            self.filled += 1;
            *piece = rest;
        }
        Some(u32::from_le_bytes(self.bytes))
    }
}

impl PublishFrame {
    /// Creates a parser with these limits, which come from the configuration.
    pub fn new(json_bytes_max: u32, tarball_bytes_max: u32) -> PublishFrame {
        PublishFrame {
            json_bytes_max,
            tarball_bytes_max,
            part: Part::JsonLength(Length::default()),
            json: Vec::new(),
        }
    }

    /// Accepts the next piece of the body and returns the part of it that belongs to the tarball. Checks each length as soon as it
    /// is known, so memory grows only with the data received.
    pub fn feed<'a>(&mut self, mut piece: &'a [u8]) -> Result<&'a [u8], Rejection> {
        let tarball = self.take(&mut piece)?;
        if !piece.is_empty() {
            return invalid("the request contains data after its tarball; publish with cargo");
        }
        Ok(tarball)
    }

    /// Like [`PublishFrame::feed`], but leaves in `piece` what follows the tarball, because another frame can begin there.
    pub fn take<'a>(&mut self, piece: &mut &'a [u8]) -> Result<&'a [u8], Rejection> {
        loop {
            match &mut self.part {
                Part::JsonLength(length) => {
                    let Some(bytes) = length.take(piece) else {
                        return Ok(&[]);
                    };
                    refuse_too_large("JSON", bytes, self.json_bytes_max)?;
                    self.part = Part::Json { missing: bytes };
                }
                Part::Json { missing } => {
                    let (json, rest) = split(piece, missing);
                    self.json.extend_from_slice(json);
                    *piece = rest;
                    if *missing > 0 {
                        return Ok(&[]);
                    }
                    self.part = Part::TarballLength(Length::default());
                }
                Part::TarballLength(length) => {
                    let Some(bytes) = length.take(piece) else {
                        return Ok(&[]);
                    };
                    refuse_too_large("tarball", bytes, self.tarball_bytes_max)?;
                    if bytes == 0 {
                        return invalid("the request has no tarball; publish with cargo");
                    }
                    self.part = Part::Tarball { missing: bytes };
                }
                Part::Tarball { missing } => {
                    let (tarball, rest) = split(piece, missing);
                    *piece = rest;
                    return Ok(tarball);
                }
            }
        }
    }

    /// Returns whether the whole tarball has arrived.
    pub fn is_complete(&self) -> bool {
        matches!(self.part, Part::Tarball { missing: 0 })
    }

    /// Call at the end of the body. Returns the JSON if both parts are complete and nothing follows them.
    pub fn finish(self) -> Result<Vec<u8>, Rejection> {
        let missing = match self.part {
            Part::Tarball { missing: 0 } => return Ok(self.json),
            Part::Tarball { missing } => format!("{missing} bytes of its tarball are missing"),
            Part::Json { missing } if missing > 0 => {
                format!("{missing} bytes of its JSON are missing")
            }
            Part::Json { .. } | Part::TarballLength(_) => {
                "the length of its tarball is missing".to_owned()
            }
            Part::JsonLength(_) => "the length of its JSON is missing".to_owned(),
        };
        invalid(format!("the request ended too early: {missing}; try again"))
    }
}

/// Splits off up to `missing` bytes from the start of the piece, and reduces `missing` by their number.
fn split<'a>(piece: &'a [u8], missing: &mut u32) -> (&'a [u8], &'a [u8]) {
    let here = piece.len().min(*missing as usize);
    // At most `missing`, so it fits.
    *missing -= here as u32;
    piece.split_at(here)
}

fn refuse_too_large(part: &str, bytes: u32, bytes_max: u32) -> Result<(), Rejection> {
    if bytes <= bytes_max {
        return Ok(());
    }
    too_large(format!(
        "the {part} is too large: {bytes} bytes, maximum {bytes_max}; leave out files that users do not need (`exclude` in Cargo.toml), or ask an administrator to raise `http.{}_bytes_max`",
        part.to_lowercase(),
    ))
}

#[cfg(test)]
mod tests {
    use insta::assert_snapshot;
    use proptest::prelude::*;

    use super::*;

    fn frame(json: &[u8], tarball: &[u8]) -> Vec<u8> {
        let mut body = Vec::new();
        for part in [json, tarball] {
            body.extend_from_slice(&(part.len() as u32).to_le_bytes());
            body.extend_from_slice(part);
        }
        body
    }

    fn read(body: &[u8], piece_bytes: usize) -> Result<(Vec<u8>, Vec<u8>), Rejection> {
        let mut frame = PublishFrame::new(100, 200);
        let mut tarball = Vec::new();
        for piece in body.chunks(piece_bytes) {
            tarball.extend_from_slice(frame.feed(piece)?);
        }
        Ok((frame.finish()?, tarball))
    }

    fn refused(body: &[u8]) -> String {
        let refused = read(body, 7).unwrap_err();
        format!("{:?}: {refused}", refused.kind)
    }

    proptest! {
        #[test]
        fn a_publish_request_can_arrive_in_pieces_of_any_size(
            json in prop::collection::vec(any::<u8>(), 0..100),
            tarball in prop::collection::vec(any::<u8>(), 1..200),
            piece_bytes in 1_usize..50,
        ) {
            let body = frame(&json, &tarball);
            prop_assert_eq!(read(&body, piece_bytes), Ok((json, tarball)));
        }

        #[test]
        fn reading_a_publish_request_never_panics(body in prop::collection::vec(any::<u8>(), 0..300)) {
            let _ = read(&body, 9);
        }
    }

    #[test]
    fn several_frames_can_follow_each_other() {
        let body = [frame(b"{}", b"one"), frame(b"[]", b"other")].concat();
        for piece_bytes in 1..body.len() {
            let mut frames = vec![(PublishFrame::new(10, 10), Vec::new())];
            for mut piece in body.chunks(piece_bytes) {
                while !piece.is_empty() {
                    if frames.last().unwrap().0.is_complete() {
                        frames.push((PublishFrame::new(10, 10), Vec::new()));
                    }
                    let (frame, tarball) = frames.last_mut().unwrap();
                    tarball.extend_from_slice(frame.take(&mut piece).unwrap());
                }
            }
            let read = frames.into_iter().map(|(frame, tarball)| (frame.finish(), tarball));
            let parts = [(b"{}", &b"one"[..]), (b"[]", &b"other"[..])];
            let expected = parts.map(|(json, tarball)| (Ok(json.to_vec()), tarball.to_vec()));
            assert_eq!(read.collect::<Vec<_>>(), expected, "{piece_bytes}");
        }
    }

    #[test]
    fn lengths_are_checked_before_the_data_arrives() {
        assert_snapshot!(refused(&u32::MAX.to_le_bytes()), @"TooLarge: the JSON is too large: 4294967295 bytes, maximum 100; leave out files that users do not need (`exclude` in Cargo.toml), or ask an administrator to raise `http.json_bytes_max`");
        let mut body = frame(b"{}", b"");
        body.truncate(6);
        body.extend_from_slice(&201_u32.to_le_bytes());
        assert_snapshot!(refused(&body), @"TooLarge: the tarball is too large: 201 bytes, maximum 200; leave out files that users do not need (`exclude` in Cargo.toml), or ask an administrator to raise `http.tarball_bytes_max`");
    }

    #[test]
    fn missing_and_additional_data_is_refused() {
        let body = frame(b"{}", b"tarball");
        assert_snapshot!(refused(&[]), @"Invalid: the request ended too early: the length of its JSON is missing; try again");
        assert_snapshot!(refused(&body[..5]), @"Invalid: the request ended too early: 1 bytes of its JSON are missing; try again");
        assert_snapshot!(refused(&body[..8]), @"Invalid: the request ended too early: the length of its tarball is missing; try again");
        assert_snapshot!(refused(&body[..12]), @"Invalid: the request ended too early: 5 bytes of its tarball are missing; try again");
        assert_snapshot!(refused(&[body.as_slice(), b"x"].concat()), @"Invalid: the request contains data after its tarball; publish with cargo");
        assert_snapshot!(refused(&frame(b"{}", b"")), @"Invalid: the request has no tarball; publish with cargo");
    }
}
