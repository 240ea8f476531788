//! Enums whose variants have names in scenario files and results.

/// Defines an enum with `ALL`, `name` and `from_name`.
macro_rules! named_enum {
    ($(#[$doc:meta])* pub enum $type:ident { $($variant:ident = $name:literal,)+ }) => {
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum $type {
            $(#[doc = concat!("`", $name, "`")] $variant,)+
        }

        impl $type {
            /// Every variant, in the order of the definition.
            pub const ALL: &[Self] = &[$(Self::$variant,)+];

            /// Its name in scenario files and results.
            pub const fn name(self) -> &'static str {
                match self {
                    $(Self::$variant => $name,)+
                }
            }

            /// The variant with this name, if there is one.
            pub fn from_name(name: &str) -> Option<Self> {
                match name {
                    $($name => Some(Self::$variant),)+
                    _ => None,
                }
            }
        }
    };
}

pub(crate) use named_enum;
