//! Matches names against patterns with wildcards.

/// Each `*` in the pattern stands for any text.
pub fn fits(pattern: &str, name: &str) -> bool {
    let Some((start, others)) = pattern.split_once('*') else {
        return pattern == name;
    };
    let (middle, end) = others.rsplit_once('*').unwrap_or(("", others));
    let inner = name.strip_prefix(start).and_then(|it| it.strip_suffix(end));
    let mut pieces = middle.split('*');
    let rest =
        inner.and_then(|it| pieces.try_fold(it, |left, piece| Some(left.split_once(piece)?.1)));
    rest.is_some()
}
