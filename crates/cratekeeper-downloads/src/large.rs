//! Reads the record of a busy day that releases 0.4.0 to 0.7.0 have stored. It is inside a frame that zstd skips, and an incomplete copy follows.

/// Beginning of a skippable frame of zstd (RFC 8878, section 3.1.2). Its size follows.
const SKIPPABLE: [u8; 4] = 0x184D_2A50_u32.to_le_bytes();

/// Returns the whole record in an object of any size. `None` if the object is corrupt.
pub(super) fn whole(object: &[u8]) -> Option<&[u8]> {
    let Some(frame) = object.strip_prefix(&SKIPPABLE) else {
        return Some(object);
    };
    let (size, content) = frame.split_first_chunk()?;
    content.get(..usize::try_from(u32::from_le_bytes(*size)).ok()?)
}
