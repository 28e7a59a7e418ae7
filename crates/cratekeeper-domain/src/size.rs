//! Sizes as people write and read them.

use crate::rejection::{Rejection, invalid, shown};

/// The first letters of the units, smallest first.
const PREFIXES: [char; 5] = ['K', 'M', 'G', 'T', 'P'];

/// Parses `200GiB`, `200 GB` or `1.5T` into bytes. `GB` is a power of 1,000. `GiB` and `G` are powers of 1,024, as for `du`.
pub fn parse_size(text: &str) -> Result<u64, Rejection> {
    match bytes_of(text.trim()) {
        Some(bytes) => Ok(bytes),
        None => invalid(format!(
            "invalid size `{}`: expected a number with a unit, such as `200GiB`, `200 GB` or `200G`",
            shown(text)
        )),
    }
}

fn bytes_of(text: &str) -> Option<u64> {
    let (number, unit) = text.split_at(text.find(|c: char| !c.is_ascii_digit() && c != '.')?);
    let (whole, fraction) = number.split_once('.').unwrap_or((number, ""));
    let digits: u64 = format!("{whole}{fraction}").parse().ok()?;
    let divisor = 10_u128.checked_pow(u32::try_from(fraction.len()).ok()?)?;
    let factor = factor_of(&unit.trim_start().to_ascii_uppercase())?;
    u64::try_from(u128::from(digits) * factor / divisor).ok()
}

fn factor_of(unit: &str) -> Option<u128> {
    if unit == "B" {
        return Some(1);
    }
    let mut prefixes = PREFIXES.into_iter().zip(1..);
    prefixes.find_map(|(prefix, power)| match unit.strip_prefix(prefix)? {
        "" | "I" | "IB" => Some(1024_u128.pow(power)),
        "B" => Some(1000_u128.pow(power)),
        _ => None,
    })
}

/// Formats a size like `512 B`, `1.5 MiB` or `200 GiB`.
pub fn format_size(bytes: u64) -> String {
    let mut text = format!("{bytes} B");
    for (prefix, power) in PREFIXES.into_iter().zip(1..) {
        let (size, unit) = (u128::from(bytes), 1024_u128.pow(power));
        let tenths = (size * 10 + unit / 2) / unit;
        if size < unit {
            break;
        }
        text = if tenths < 100 && tenths % 10 != 0 {
            format!("{}.{} {prefix}iB", tenths / 10, tenths % 10)
        } else {
            format!("{} {prefix}iB", (size + unit / 2) / unit)
        };
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_need_a_unit() {
        for text in ["200GiB", "200G", "200 gi", " 200 gib "] {
            assert_eq!(parse_size(text), Ok(200 << 30), "{text}");
        }
        assert_eq!(parse_size("200 GB"), Ok(200_000_000_000));
        assert_eq!(parse_size("1.5T"), Ok(3 << 39));
        assert_eq!(parse_size("17B"), Ok(17));
        for text in ["", "200", "G", "-1G", "1.2.3G", "1,5G", "2 GX", "99999P"] {
            assert!(parse_size(text).is_err(), "{text}");
        }
    }

    #[test]
    fn only_small_numbers_have_a_fraction() {
        let sizes = [0, 1023, 1024, 3 << 19, (48 << 30) + (1 << 28), 200 << 30];
        let expected = ["0 B", "1023 B", "1 KiB", "1.5 MiB", "48 GiB", "200 GiB"];
        assert_eq!(sizes.map(format_size), expected);
    }
}
