//! Public IDs: 16 lowercase hex digits.

/// Defines a type for the public IDs of one kind of thing. `$error` must not contain the text, which may be a secret that was pasted by
/// mistake.
macro_rules! hex_id {
    ($(#[$doc:meta])* $name:ident, $error:literal) => {
        $(#[$doc])*
        #[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub struct $name(String);

        impl $name {
            pub fn from_random(bytes: [u8; 8]) -> $name {
                $name(hex::encode(bytes))
            }
            pub fn parse(text: &str) -> Result<$name, $crate::rejection::Rejection> {
                let hex = |c: char| matches!(c, '0'..='9' | 'a'..='f');
                if text.len() == 16 && text.chars().all(hex) {
                    return Ok($name(text.to_owned()));
                }
                $crate::rejection::invalid($error)
            }
            pub fn as_str(&self) -> &str {
                &self.0
            }
        }

        impl std::fmt::Display for $name {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.write_str(&self.0)
            }
        }
    };
}

pub(crate) use hex_id;
