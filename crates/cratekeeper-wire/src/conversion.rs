//! Converts between domain types and protobuf, and turns tables into both directions of such a conversion.
//!
//! A row of a table has two *shapes* with the same variables: one of the domain, and one of protobuf. The encoder uses the first as a
//! pattern, converts each variable with [`Wire`], and builds the second. The decoder does the reverse. A shape cannot contain `..`, so a
//! forgotten field fails to compile.

use std::collections::BTreeSet;

use crate::DecodeError;

/// A domain type that protobuf stores as `P`.
pub trait Wire<P>: Sized {
    /// Deterministic: equal values become equal messages.
    fn to_wire(&self) -> P;

    /// The error names `field` if the value is missing or malformed.
    fn from_wire(wire: P, field: &'static str) -> Result<Self, DecodeError>;
}

impl<P, T: Wire<P>> Wire<Vec<P>> for Vec<T> {
    fn to_wire(&self) -> Vec<P> {
        self.iter().map(T::to_wire).collect()
    }

    fn from_wire(wire: Vec<P>, field: &'static str) -> Result<Self, DecodeError> {
        wire.into_iter().map(|item| T::from_wire(item, field)).collect()
    }
}

impl<P, T: Wire<P> + Ord> Wire<Vec<P>> for BTreeSet<T> {
    fn to_wire(&self) -> Vec<P> {
        self.iter().map(T::to_wire).collect()
    }

    fn from_wire(wire: Vec<P>, field: &'static str) -> Result<Self, DecodeError> {
        wire.into_iter().map(|item| T::from_wire(item, field)).collect()
    }
}

impl<P, T: Wire<P>> Wire<Option<P>> for Option<T> {
    fn to_wire(&self) -> Option<P> {
        self.as_ref().map(T::to_wire)
    }

    fn from_wire(wire: Option<P>, field: &'static str) -> Result<Self, DecodeError> {
        wire.map(|item| T::from_wire(item, field)).transpose()
    }
}

impl<P, T: Wire<P>> Wire<P> for Box<T> {
    fn to_wire(&self) -> P {
        T::to_wire(self)
    }

    fn from_wire(wire: P, field: &'static str) -> Result<Self, DecodeError> {
        T::from_wire(wire, field).map(Box::new)
    }
}

/// Implements [`Wire`] with one expression for each direction.
macro_rules! wire {
    (
        $($domain:ty),+ => $pb:ty,
        |$value:ident| $encode:expr,
        |$wire:ident, $field:pat_param| $decode:expr,
    ) => {$(
        impl Wire<$pb> for $domain {
            fn to_wire(&self) -> $pb {
                let $value = self;
                $encode
            }

            fn from_wire($wire: $pb, $field: &'static str) -> Result<Self, DecodeError> {
                $decode
            }
        }
    )+};
}

/// Implements [`Wire`] for an enum without fields, whose variants have the same names in protobuf.
macro_rules! enumeration {
    ($domain:ty = $pb:ty { $($variant:ident),+ $(,)? }) => {
        wire! { $domain => i32,
            |value| match value { $(Self::$variant => <$pb>::$variant.into()),+ },
            |wire, field| match <$pb>::try_from(wire) {
                $(Ok(<$pb>::$variant) => Ok(Self::$variant),)+
                _ => Err(DecodeError::Field(field)),
            },
        }
    };
}

/// Implements [`Wire`] for a struct. One list of fields is enough if they have the same names in protobuf.
macro_rules! message {
    ($domain:ident = $module:ident::$pb:ident $fields:tt) => {
        message! { $domain $fields = $module::$pb $fields }
    };
    ($domain:ident $shape:tt = $module:ident::$pb:ident $pb_shape:tt) => {
        wire! { $domain => $module::$pb,
            |value| {
                let Self $shape = value;
                convert_variables!(to_wire $shape);
                $module::$pb $pb_shape
            },
            |wire, _| {
                let $module::$pb $pb_shape = wire;
                convert_variables!(from_wire $shape);
                Ok(Self $shape)
            },
        }
        required! { $domain = $module::$pb }
    };
}

/// Implements [`Wire`] for an enum that protobuf stores as a `oneof`. Write `{}` after a variant without fields.
///
/// Cases that no row can express are match arms in `encode` and `decode`.
macro_rules! oneof {
    (
        $domain:ident = $pb:ident { $($variant:ident $shape:tt = $case:ident $pb_shape:tt,)+ }
        $(encode { $($encode:tt)+ } decode { $($decode:tt)+ })?
    ) => {
        wire! { $domain => $pb,
            |value| match value {
                $(Self::$variant $shape => {
                    convert_variables!(to_wire $shape);
                    $pb::$case $pb_shape
                })+
                $($($encode)+)?
            },
            |wire, _| Ok(match wire {
                $($pb::$case $pb_shape => {
                    convert_variables!(from_wire $shape);
                    Self::$variant $shape
                })+
                $($($decode)+)?
            }),
        }
        required! { $domain = $pb }
    };
}

/// Lets a type be a required field. In protobuf, every nested message and `oneof` is optional.
macro_rules! required {
    ($domain:ty = $pb:ty) => {
        wire! { $domain => Option<$pb>,
            |value| Some(value.to_wire()),
            |wire, field| Self::from_wire(wire.ok_or(DecodeError::Field(field))?, field),
        }
    };
}

/// Shadows each variable of a shape with its converted value. Skips the names of types, variants and fields.
macro_rules! convert_variables {
    ($direction:ident) => {};
    ($direction:ident $enum:ident::$variant:ident $($rest:tt)*) => {
        convert_variables!($direction $($rest)*);
    };
    ($direction:ident $field:ident: $($rest:tt)*) => {
        convert_variables!($direction $($rest)*);
    };
    ($direction:ident $($struct:ident)? { $($inner:tt)* } $($rest:tt)*) => {
        convert_variables!($direction $($inner)* $($rest)*);
    };
    ($direction:ident $($struct:ident)? ( $($inner:tt)* ) $($rest:tt)*) => {
        convert_variables!($direction $($inner)* $($rest)*);
    };
    ($direction:ident , $($rest:tt)*) => {
        convert_variables!($direction $($rest)*);
    };
    (to_wire $variable:ident $($rest:tt)*) => {
        let $variable = Wire::to_wire($variable);
        convert_variables!(to_wire $($rest)*);
    };
    (from_wire $variable:ident $($rest:tt)*) => {
        let $variable = Wire::from_wire($variable, stringify!($variable))?;
        convert_variables!(from_wire $($rest)*);
    };
}

#[cfg(test)]
mod tests {
    use cratekeeper_domain::StoredDocs;

    use super::*;
    use crate::pb::event as pb;

    #[test]
    fn an_error_names_the_innermost_field() {
        let empty = pb::StoredDocs::default();
        let with_pages = pb::StoredDocs { pages: Some(Default::default()), ..empty.clone() };
        for (docs, name) in [(None, "docs"), (Some(empty), "pages"), (Some(with_pages), "checksum")]
        {
            let decoded = StoredDocs::from_wire(docs, "docs");
            assert!(matches!(decoded, Err(DecodeError::Field(field)) if field == name), "{name}");
        }
    }
}
