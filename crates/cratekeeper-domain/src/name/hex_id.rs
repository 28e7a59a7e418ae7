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
        }

        $crate::macros::text_name!($name);
    };
}

pub(crate) use hex_id;
