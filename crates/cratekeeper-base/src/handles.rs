//! Keeps the handles of a metric by their labels, because a lookup by name allocates, hashes and locks.

use std::sync::OnceLock;

/// A list that only grows, and that is read without a lock. Use it only for a few fixed labels.
pub struct Handles<L, H>(OnceLock<Box<Entry<L, H>>>);

struct Entry<L, H> {
    labels: L,
    handle: H,
    rest: Handles<L, H>,
}

impl<L: Copy + PartialEq, H> Handles<L, H> {
    pub const fn empty() -> Handles<L, H> {
        Handles(OnceLock::new())
    }

    /// Returns the handle for these labels, and creates it on their first use.
    pub fn get(&self, labels: L, create: impl Fn() -> H) -> &H {
        let new = || Box::new(Entry { labels, handle: create(), rest: Handles::empty() });
        let mut entry = self.0.get_or_init(new);
        while entry.labels != labels {
            entry = entry.rest.0.get_or_init(new);
        }
        &entry.handle
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_label_keeps_its_first_handle() {
        let handles = Handles::empty();
        let uses = [("a", 1), ("b", 2), ("a", 3), ("b", 4)];
        assert_eq!(uses.map(|(label, new)| *handles.get(label, || new)), [1, 2, 1, 2]);
    }
}
