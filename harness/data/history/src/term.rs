//! Messages and facts as trees, so that they can be shortened, and compared part by part.
//!
//! A tree comes from the serialised form of a value (`from_serde`). A type whose serialised form hides its content has
//! only its `Debug` text, which `from_debug` reads.

mod from_debug;
mod from_serde;

use std::fmt;

use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

use crate::NodeIndex;
pub(crate) use from_debug::summary_of_debug;
pub use from_serde::Serialised;

/// A value of any type.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Term {
    /// A whole number.
    Integer(i128),
    /// A string.
    Text(SmolStr),
    /// Any other value without parts, as it is written: `true`, `None`, the name of a variant.
    Name(SmolStr),
    /// The tag of the operation with this id.
    Operation(u64),
    /// The id of a node.
    Node(NodeIndex),
    /// A value with parts.
    Compound(Box<Compound>),
}

/// A [`Term`] in a fraction of its memory. Equal terms have equal bytes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PackedTerm(Box<[u8]>);

/// A struct, a variant, a tuple, a list or a map.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Compound {
    /// The name of its type or variant; may be empty.
    pub name: SmolStr,
    /// How it is written.
    pub shape: Shape,
    /// Its parts, in order.
    pub fields: Vec<Field>,
}

/// A part of a [`Compound`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Field {
    /// Its name, or its key in a map; empty if it has only a position.
    pub label: SmolStr,
    /// Its value.
    pub value: Term,
}

/// The form of a [`Compound`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Shape {
    /// `Name { label: value }`, also for a map.
    Struct,
    /// `Name(value)`
    Tuple,
    /// `[value]`
    List,
    /// The request of a client: a struct whose first field is its operation.
    Request,
    /// `Name returns value`: the answer to a call of the kit. It has no field if the call returns nothing.
    Answer,
}

impl Term {
    /// The absent [`Value`](crate::Value), and `()`.
    pub const NIL: Self = Self::Name(SmolStr::new_static("nil"));
    const NONE: Self = Self::Name(SmolStr::new_static("None"));

    /// The answer to the call with this name.
    pub fn answer(call: SmolStr, result: Option<Self>) -> Self {
        let fields = result.into_iter().map(Field::unlabelled).collect();
        Self::Compound(Box::new(Compound { name: call, shape: Shape::Answer, fields }))
    }

    /// The term of a compound, without wrappers that say nothing: `Some(7)` is `7`, and `Put(Put { … })` is `Put { … }`.
    ///
    /// Types of `wrack-sim` are known by their names, which a test there checks.
    fn from_compound(mut compound: Compound) -> Self {
        let Compound { name, shape, fields } = &mut compound;
        let first = fields.first().map(|field| &field.value);
        let only = first.filter(|_| *shape == Shape::Tuple && fields.len() == 1);
        match (name.as_str(), only) {
            ("Tag", Some(Self::Integer(id))) if let Ok(id) = u64::try_from(*id) => {
                return Self::Operation(id);
            }
            ("NodeId", Some(Self::Integer(node))) if let Ok(node) = NodeIndex::try_from(*node) => {
                return Self::Node(node);
            }
            ("Some", Some(inner)) if *inner != Self::NONE => return fields.remove(0).value,
            (name, Some(inner)) if !name.is_empty() && inner.name() == name => {
                return fields.remove(0).value;
            }
            ("Request", None) if matches!(first, Some(Self::Operation(_))) => {
                *shape = Shape::Request;
            }
            _ => {}
        }
        Self::Compound(Box::new(compound))
    }

    /// The name of its type or variant; empty if it has none.
    pub fn name(&self) -> &str {
        match self {
            Self::Name(name) => name,
            Self::Compound(compound) => &compound.name,
            _ => "",
        }
    }

    /// Its parts, if it has any.
    pub fn fields(&self) -> &[Field] {
        if let Self::Compound(compound) = self { &compound.fields } else { &[] }
    }

    /// Whether it contains this string, as a value or as a key of a map.
    pub fn contains_text(&self, wanted: &str) -> bool {
        let is_key = |label: &str| {
            label.strip_prefix('"').and_then(|it| it.strip_suffix('"')) == Some(wanted)
        };
        match self {
            Self::Text(text) => text == wanted,
            _ => self.fields().iter().any(|it| is_key(&it.label) || it.value.contains_text(wanted)),
        }
    }

    /// Whether any of its parts, at any depth, has a label.
    pub fn has_labels(&self) -> bool {
        self.fields().iter().any(|field| !field.label.is_empty() || field.value.has_labels())
    }

    /// The form in which a trace keeps it.
    pub fn pack(&self) -> PackedTerm {
        PackedTerm(postcard::to_vec(self).expect("a term is plain data").into())
    }
}

impl PackedTerm {
    /// The term.
    pub fn unpack(&self) -> Term {
        postcard::from_bytes(&self.0).expect("a term was packed")
    }

    /// The number of its bytes.
    pub fn size(&self) -> usize {
        self.0.len()
    }
}

impl Field {
    /// A field that has only a position.
    pub fn unlabelled(value: Term) -> Self {
        Self { label: SmolStr::default(), value }
    }
}

impl Compound {
    /// What stands before and behind its fields.
    pub fn brackets(&self) -> [&'static str; 2] {
        match self.shape {
            Shape::Struct | Shape::Request if self.fields.is_empty() && self.name.is_empty() => {
                ["{", "}"]
            }
            Shape::Struct | Shape::Request if self.fields.is_empty() => ["", ""],
            Shape::Struct | Shape::Request if self.name.is_empty() => ["{ ", " }"],
            Shape::Struct | Shape::Request => [" { ", " }"],
            Shape::Tuple => ["(", ")"],
            Shape::List => ["[", "]"],
            Shape::Answer if self.fields.is_empty() => [" returns ok", ""],
            Shape::Answer => [" returns ", ""],
        }
    }
}

/// Writes all of it, much as `derive(Debug)` would.
impl fmt::Display for Term {
    fn fmt(&self, to: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Integer(number) => write!(to, "{number}"),
            Self::Text(text) => write!(to, "{text:?}"),
            Self::Name(name) => to.write_str(name),
            Self::Operation(id) => write!(to, "Tag({id})"),
            Self::Node(node) => write!(to, "NodeId({node})"),
            Self::Compound(compound) => {
                let [open, close] = compound.brackets();
                write!(to, "{}{open}", compound.name)?;
                for (index, Field { label, value }) in compound.fields.iter().enumerate() {
                    let comma = if index == 0 { "" } else { ", " };
                    let colon = if label.is_empty() { "" } else { ": " };
                    write!(to, "{comma}{label}{colon}{value}")?;
                }
                to.write_str(close)
            }
        }
    }
}

#[cfg(test)]
mod tests;
