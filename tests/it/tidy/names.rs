//! Names of types. Readers of other modules see only the name, so it must say what the type is: `SearchHit`, not `Found`.

use std::path::Path;

use cratekeeper_tests::workspace;

use super::{read, sources};

/// Participles that do not end with `ed` or `ing`.
const IRREGULAR_PARTICIPLES: &str = "Begun Broken Brought Built Chosen Done Found Frozen Given Gone Held Hidden Kept Known Left \
    Lost Made Met Proven Read Rebuilt Seen Sent Shown Spent Taken Unknown Unread Unseen Unsent Unwritten Withdrawn Written";

/// Nouns that only look like participles.
const NOUNS: &str = "Binding Encoding Feed Finding Heading Holding Listing Mapping Need Numbering Ordering Reading Seed Setting Spelling Timing \
    Warning";

#[test]
fn no_type_that_other_modules_can_use_is_a_bare_participle() {
    let mut found = Vec::new();
    for path in sources().iter().filter(|path| is_production_code(path)) {
        let text = read(path);
        let names = text.lines().filter_map(visible_type);
        let participles = names.filter(|name| is_bare_participle(name));
        found.extend(participles.map(|name| format!("{name} in {}", path.display())));
    }

    assert!(
        found.is_empty(),
        "name these types with a noun, or add a real noun to `NOUNS`:\n{}",
        found.join("\n")
    );
}

#[test]
fn only_visible_types_with_one_word_count_as_participles() {
    let counts = |line| visible_type(line).is_some_and(is_bare_participle);

    assert!(counts("pub struct Found {"));
    assert!(counts("pub(crate) type Stored<T> = Vec<T>;"));
    assert!(counts("pub(in crate::import) enum Packing {"));

    assert!(!counts("struct Found {"));
    assert!(!counts("pub struct StoredFile;"));
    assert!(!counts("pub enum Encoding {"));
    assert!(!counts("pub use search::Found;"));
}

fn is_production_code(path: &Path) -> bool {
    let relative = path.strip_prefix(workspace());
    relative
        .is_ok_and(|path| path.starts_with("crates") && !path.to_string_lossy().contains("tests"))
}

/// Returns the name of the type that a line defines, unless it is private or in an inner module, such as that of the tests.
fn visible_type(line: &str) -> Option<&str> {
    let rest = line.strip_prefix("pub")?;
    let (_, definition) = rest.split_once(if rest.starts_with('(') { ") " } else { " " })?;

    let mut words = definition.split(|letter: char| !letter.is_alphanumeric());
    let is_type = ["struct", "enum", "type", "trait"].contains(&words.next()?);
    words.next().filter(|_| is_type)
}

fn is_bare_participle(name: &str) -> bool {
    let is_in = |list: &str| list.split(' ').any(|word| word == name);
    let is_one_word = !name.chars().skip(1).any(char::is_uppercase);
    let is_regular = name.ends_with("ed") || name.ends_with("ing");
    is_one_word && (is_regular || is_in(IRREGULAR_PARTICIPLES)) && !is_in(NOUNS)
}
