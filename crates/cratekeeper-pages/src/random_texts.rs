//! Random texts for tests of parsers. Each run has the same ones.

/// Returns an endless sequence of texts, each made of up to 60 of these parts and of letters with several bytes.
pub(crate) fn random_texts(parts: &[&str]) -> impl Iterator<Item = String> {
    let parts = [parts, &["ü", "İ", "\u{a0}", "\u{202e}", "\u{3000}", "🦀"]].concat();
    let mut state = 62_usize;
    let mut below = move |end: usize| {
        state = state.wrapping_mul(1_103_515_245).wrapping_add(12_345);
        (state >> 16) % end
    };
    std::iter::repeat_with(move || (0..below(61)).map(|_| parts[below(parts.len())]).collect())
}
