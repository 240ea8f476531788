//! Builds a [`Term`] from the serialised form of a value.
//!
//! The serializer keeps its state in one place and returns nothing, so that little code is generated for each type.

use std::fmt;

use serde::Serialize;
use serde::ser::{self, Serializer};
use smol_str::{SmolStr, ToSmolStr};

use super::{Compound, Field, Shape, Term};

/// The serialised form of a value.
pub struct Serialised {
    /// All of it but its bytes.
    pub term: Term,
    /// Whether the term may lack content: the value has bytes or a struct without fields, or cannot be serialised.
    pub is_opaque: bool,
}

impl Serialised {
    /// Serialises a value as for people: a type that [can](Serializer::is_human_readable) shows what it would encode.
    pub fn from_value(value: &(impl Serialize + ?Sized)) -> Self {
        let mut builder = Builder::default();
        let written = value.serialize(&mut builder);
        builder.finish(written)
    }
}

#[derive(Default)]
struct Builder {
    /// The compounds that have begun and not ended, each with the label of its next field. The outermost one is first.
    open: Vec<(Compound, SmolStr)>,
    result: Option<Term>,
    is_opaque: bool,
}

type Written<T = ()> = Result<T, fmt::Error>;
type Name = &'static str;

impl Builder {
    fn finish(self, written: Written) -> Serialised {
        let result = self.result.filter(|_| written.is_ok());
        Serialised {
            is_opaque: self.is_opaque || result.is_none(),
            term: result.unwrap_or(Term::NIL),
        }
    }

    #[inline(never)]
    fn push(&mut self, value: Term) -> Written {
        match self.open.last_mut() {
            Some((compound, label)) => {
                compound.fields.push(Field { label: std::mem::take(label), value });
            }
            None => self.result = Some(value),
        }
        Ok(())
    }

    #[inline(never)]
    fn begin(&mut self, name: Name, shape: Shape, length: usize) -> Written<&mut Self> {
        let fields = Vec::with_capacity(length);
        let compound = Compound { name: SmolStr::new_static(name), shape, fields };
        self.open.push((compound, SmolStr::default()));
        Ok(self)
    }

    /// Serde skips fields without a trace, so a struct that has none may have had some.
    fn begin_struct(&mut self, name: Name, length: usize) -> Written<&mut Self> {
        self.is_opaque |= length == 0;
        self.begin(name, Shape::Struct, length)
    }

    #[inline(never)]
    fn close(&mut self) -> Written {
        let (compound, _) = self.open.pop().ok_or(fmt::Error)?;
        self.push(Term::from_compound(compound))
    }

    #[inline(never)]
    fn label(&mut self, name: Name) {
        if let Some((_, label)) = self.open.last_mut() {
            *label = SmolStr::new_static(name);
        }
    }

    /// Makes the last field the label of the next one.
    #[inline(never)]
    fn take_key(&mut self) -> Written {
        let (map, label) = self.open.last_mut().ok_or(fmt::Error)?;
        *label = map.fields.pop().ok_or(fmt::Error)?.value.to_smolstr();
        Ok(())
    }

    fn wrap<T: Serialize + ?Sized>(&mut self, name: Name, value: &T) -> Written {
        value.serialize(self.begin(name, Shape::Tuple, 1)?)?;
        self.close()
    }
}

macro_rules! integers {
    ($($method:ident($type:ty))*) => {$(
        fn $method(self, number: $type) -> Written {
            self.push(Term::Integer(number.into()))
        }
    )*};
}

macro_rules! names {
    ($($method:ident($type:ty))*) => {$(
        fn $method(self, value: $type) -> Written {
            self.push(Term::Name(format!("{value:?}").into()))
        }
    )*};
}

impl Serializer for &mut Builder {
    type Ok = ();
    type Error = fmt::Error;
    type SerializeSeq = Self;
    type SerializeTuple = Self;
    type SerializeTupleStruct = Self;
    type SerializeTupleVariant = Self;
    type SerializeMap = Self;
    type SerializeStruct = Self;
    type SerializeStructVariant = Self;

    integers! {
        serialize_i8(i8) serialize_i16(i16) serialize_i32(i32) serialize_i64(i64) serialize_i128(i128)
        serialize_u16(u16) serialize_u32(u32) serialize_u64(u64)
    }

    names! { serialize_f32(f32) serialize_f64(f64) serialize_char(char) }

    fn serialize_bool(self, truth: bool) -> Written {
        self.push(Term::Name(SmolStr::new_static(if truth { "true" } else { "false" })))
    }

    fn serialize_u128(self, number: u128) -> Written {
        self.push(number.try_into().map_or_else(|_| Term::Name(number.to_smolstr()), Term::Integer))
    }

    fn serialize_u8(self, byte: u8) -> Written {
        match self.open.last() {
            Some((Compound { shape: Shape::List, .. }, _)) => self.serialize_bytes(&[byte]),
            _ => self.push(Term::Integer(byte.into())),
        }
    }

    fn serialize_bytes(self, _: &[u8]) -> Written {
        self.is_opaque = true;
        Ok(())
    }

    fn serialize_str(self, text: &str) -> Written {
        self.push(Term::Text(text.into()))
    }

    fn serialize_none(self) -> Written {
        self.push(Term::NONE)
    }

    fn serialize_some<T: Serialize + ?Sized>(self, value: &T) -> Written {
        self.wrap("Some", value)
    }

    fn serialize_unit(self) -> Written {
        self.push(Term::NIL)
    }

    fn serialize_unit_struct(self, name: Name) -> Written {
        self.push(Term::Name(SmolStr::new_static(name)))
    }

    fn serialize_unit_variant(self, _: Name, _: u32, variant: Name) -> Written {
        self.serialize_unit_struct(variant)
    }

    fn serialize_newtype_struct<T: Serialize + ?Sized>(self, name: Name, value: &T) -> Written {
        self.wrap(name, value)
    }

    fn serialize_newtype_variant<T: Serialize + ?Sized>(
        self,
        _: Name,
        _: u32,
        variant: Name,
        value: &T,
    ) -> Written {
        self.wrap(variant, value)
    }

    fn serialize_seq(self, _: Option<usize>) -> Written<Self> {
        self.begin("", Shape::List, 0)
    }

    fn serialize_tuple(self, length: usize) -> Written<Self> {
        self.begin("", Shape::Tuple, length)
    }

    fn serialize_tuple_struct(self, name: Name, length: usize) -> Written<Self> {
        self.begin(name, Shape::Tuple, length)
    }

    fn serialize_tuple_variant(
        self,
        _: Name,
        _: u32,
        variant: Name,
        length: usize,
    ) -> Written<Self> {
        self.begin(variant, Shape::Tuple, length)
    }

    fn serialize_map(self, length: Option<usize>) -> Written<Self> {
        self.begin("", Shape::Struct, length.unwrap_or(0))
    }

    fn serialize_struct(self, name: Name, length: usize) -> Written<Self> {
        self.begin_struct(name, length)
    }

    fn serialize_struct_variant(
        self,
        _: Name,
        _: u32,
        variant: Name,
        length: usize,
    ) -> Written<Self> {
        self.begin_struct(variant, length)
    }
}

macro_rules! compounds {
    ($($compound:ident: $method:ident($($label:ident)?);)*) => {$(
        impl ser::$compound for &mut Builder {
            type Ok = ();
            type Error = fmt::Error;

            fn $method<T: Serialize + ?Sized>(&mut self, $($label: Name,)? value: &T) -> Written {
                $(self.label($label);)?
                value.serialize(&mut **self)
            }

            fn end(self) -> Written {
                self.close()
            }
        }
    )*};
}

compounds! {
    SerializeSeq: serialize_element();
    SerializeTuple: serialize_element();
    SerializeTupleStruct: serialize_field();
    SerializeTupleVariant: serialize_field();
    SerializeStruct: serialize_field(label);
    SerializeStructVariant: serialize_field(label);
}

impl ser::SerializeMap for &mut Builder {
    type Ok = ();
    type Error = fmt::Error;

    fn serialize_key<T: Serialize + ?Sized>(&mut self, key: &T) -> Written {
        key.serialize(&mut **self)?;
        self.take_key()
    }

    fn serialize_value<T: Serialize + ?Sized>(&mut self, value: &T) -> Written {
        value.serialize(&mut **self)
    }

    fn end(self) -> Written {
        self.close()
    }
}
