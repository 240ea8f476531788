//! What a message is about, from its serialised form: the name of its variant, and the tags in it.
//!
//! Every trace has this, so it is found without building a [`Term`](wrack_history::term::Term).

use std::fmt::{self, Debug};

use serde::Serialize;
use serde::ser::{self, Serializer};
use wrack_history::TracedMessage;

/// The kind of a message and the operations that it carries.
///
/// If the message is no enum, or contains bytes that may hide tags, its `Debug` text decides.
pub fn describe(message: &(impl Serialize + Debug)) -> TracedMessage {
    let mut walk = Walk::default();
    match message.serialize(&mut walk).ok().and(walk.variant) {
        Some(kind) if !walk.has_bytes => TracedMessage { kind: kind.into(), operations: walk.tags },
        _ => TracedMessage::in_text(&format!("{message:?}")),
    }
}

/// The operations whose tags a value contains.
pub fn operations_in(value: &impl Serialize) -> Vec<u64> {
    let mut walk = Walk::default();
    value.serialize(&mut walk).map(|()| walk.tags).unwrap_or_default()
}

#[derive(Default)]
struct Walk {
    /// The variant of the outermost value.
    variant: Option<&'static str>,
    is_inside: bool,
    is_in_tag: bool,
    has_bytes: bool,
    tags: Vec<u64>,
}

impl Walk {
    fn enter(&mut self, variant: Option<&'static str>) -> &mut Self {
        if !std::mem::replace(&mut self.is_inside, true) {
            self.variant = variant;
        }
        self
    }
}

type Walked<T = ()> = Result<T, fmt::Error>;

macro_rules! ignore {
    ($($method:ident($($argument:ty)?))*) => {
        $(fn $method(self $(, _: $argument)?) -> Walked {
            Ok(())
        })*
    };
}

macro_rules! enter {
    ($($method:ident($($argument:ty),*))*) => {
        $(fn $method(self $(, _: $argument)*) -> Walked<Self> {
            Ok(self.enter(None))
        })*
    };
}

type Name = &'static str;

impl Serializer for &mut Walk {
    type Ok = ();
    type Error = fmt::Error;
    type SerializeSeq = Self;
    type SerializeTuple = Self;
    type SerializeTupleStruct = Self;
    type SerializeTupleVariant = Self;
    type SerializeMap = Self;
    type SerializeStruct = Self;
    type SerializeStructVariant = Self;

    ignore! {
        serialize_bool(bool) serialize_i8(i8) serialize_i16(i16) serialize_i32(i32) serialize_i64(i64)
        serialize_i128(i128) serialize_u16(u16) serialize_u32(u32) serialize_u128(u128)
        serialize_f32(f32) serialize_f64(f64) serialize_char(char) serialize_str(&str)
        serialize_none() serialize_unit() serialize_unit_struct(Name)
    }

    enter! {
        serialize_seq(Option<usize>) serialize_map(Option<usize>) serialize_tuple(usize)
        serialize_tuple_struct(Name, usize) serialize_struct(Name, usize)
    }

    fn serialize_u8(self, byte: u8) -> Walked {
        self.serialize_bytes(&[byte])
    }

    fn serialize_bytes(self, _: &[u8]) -> Walked {
        self.has_bytes = true;
        Ok(())
    }

    fn serialize_u64(self, number: u64) -> Walked {
        self.tags.extend(std::mem::take(&mut self.is_in_tag).then_some(number));
        Ok(())
    }

    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> Walked {
        value.serialize(self)
    }

    fn serialize_newtype_struct<T: Serialize + ?Sized>(self, name: Name, value: &T) -> Walked {
        self.is_in_tag = name == "Tag";
        let walked = value.serialize(self.enter(None));
        self.is_in_tag = false;
        walked
    }

    fn serialize_unit_variant(self, _: Name, _: u32, variant: Name) -> Walked {
        self.enter(Some(variant));
        Ok(())
    }

    fn serialize_newtype_variant<T: Serialize + ?Sized>(
        self,
        _: Name,
        _: u32,
        variant: Name,
        value: &T,
    ) -> Walked {
        value.serialize(self.enter(Some(variant)))
    }

    fn serialize_tuple_variant(self, _: Name, _: u32, variant: Name, _: usize) -> Walked<Self> {
        Ok(self.enter(Some(variant)))
    }

    fn serialize_struct_variant(self, _: Name, _: u32, variant: Name, _: usize) -> Walked<Self> {
        Ok(self.enter(Some(variant)))
    }
}

macro_rules! parts {
    ($($compound:ident: $($method:ident($($key:ty)?))+;)*) => {
        $(impl ser::$compound for &mut Walk {
            type Ok = ();
            type Error = fmt::Error;

            $(fn $method<T: Serialize + ?Sized>(&mut self, $(_: $key,)? part: &T) -> Walked {
                part.serialize(&mut **self)
            })+

            fn end(self) -> Walked {
                Ok(())
            }
        })*
    };
}

parts! {
    SerializeSeq: serialize_element();
    SerializeTuple: serialize_element();
    SerializeTupleStruct: serialize_field();
    SerializeTupleVariant: serialize_field();
    SerializeMap: serialize_key() serialize_value();
    SerializeStruct: serialize_field(Name);
    SerializeStructVariant: serialize_field(Name);
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Tag;

    #[derive(Serialize)]
    enum Message {
        Publish { events: Vec<(Tag, u64)>, next: Option<Box<Message>> },
        Stop,
        Encoded(Vec<u8>),
    }

    impl Debug for Message {
        fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
            f.write_str("Own(Tag(9))")
        }
    }

    fn check(message: &Message, kind: &str, operations: &[u64]) {
        let expected = TracedMessage { kind: kind.into(), operations: operations.into() };
        assert_eq!(describe(message), expected);
    }

    #[test]
    fn kind_and_tags_do_not_depend_on_the_debug_text() {
        let events = vec![(Tag::of(3), 30), (Tag::of(4), 40)];
        check(
            &Message::Publish { events, next: Some(Box::new(Message::Stop)) },
            "Publish",
            &[3, 4],
        );
        check(&Message::Stop, "Stop", &[]);
    }

    #[test]
    fn a_message_with_encoded_content_is_read_from_its_debug_text() {
        check(&Message::Encoded(vec![1]), "Own", &[9]);
    }
}
