//! The format of small records: a line of JSON, and a line with its CRC-32C.

use crc32c::crc32c;
use serde::Serialize;
use serde::de::DeserializeOwned;

pub(super) fn encode(record: &impl Serialize) -> serde_json::Result<String> {
    let text = serde_json::to_string(record)?;
    let checksum = crc32c(text.as_bytes());
    Ok(format!("{text}\n{checksum:08x}\n"))
}

pub(super) fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Option<T> {
    let text = std::str::from_utf8(bytes).ok()?;
    let (text, checksum) = text.strip_suffix('\n')?.split_once('\n')?;
    let checksum = u32::from_str_radix(checksum, 16).ok()?;
    (checksum == crc32c(text.as_bytes())).then(|| serde_json::from_str(text).ok())?
}
