//! The implementations that all events, commands and names have in common.

/// Implements `From` for an enum whose variants each wrap another type.
macro_rules! from_variants {
    ($outer:ident { $($variant:ident($inner:ty),)+ }) => {
        $(impl From<$inner> for $outer {
            fn from(inner: $inner) -> $outer {
                $outer::$variant(inner)
            }
        })+
    };
}

/// Implements `as_str` and `Display` for a type that wraps a validated text. Secrets must not use it.
macro_rules! text_name {
    ($name:ident) => {
        impl $name {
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

pub(crate) use {from_variants, text_name};

#[cfg(test)]
mod tests {
    use crate::{Event, Login, PackageEvent};

    #[test]
    fn a_value_becomes_the_variant_that_wraps_it() {
        let created = PackageEvent::PackageCreated;
        assert_eq!(Event::from(created.clone()), Event::Package(created));
    }

    #[test]
    fn a_name_is_shown_as_its_text() {
        let login = Login::parse("alice").unwrap();
        assert_eq!(login.as_str(), "alice");
        assert_eq!(login.to_string(), "alice");
    }
}
