//! Typed calls between nodes, and the one message that carries them all.

use std::fmt::{self, Debug};

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use wrack_history::term::Term;
use wrack_history::trace::MessageContent;
use wrack_history::{SmolStr, TracedMessage};
use wrack_sim::describe::operations_in;

/// The size that most messages do not exceed.
const USUAL_BYTES: usize = 64;

/// A request to another node, and the type of its answer. [`calls!`](crate::calls) declares some.
pub trait Call: Serialize + DeserializeOwned + Debug + 'static {
    /// Its name in traces. A fault selects calls and answers by it, if the design lists it among its `messages`.
    const KIND: &'static str;
    /// What the other node returns.
    type Answer: Serialize + DeserializeOwned + Debug + 'static;
}

/// Declares calls as structs, each with the type of its answer. The crate needs `serde` with the feature `derive`.
///
/// ```
/// wrack_design_kit::calls! {
///     /// Returns whether there were enough.
///     Reserve { item: String, pieces: u32 } -> bool;
///     Ping {} -> ();
/// }
/// ```
#[macro_export]
macro_rules! calls {
    ($(
        $(#[$doc:meta])* $visibility:vis $name:ident { $($(#[$field_doc:meta])* $field:ident: $type:ty),* $(,)? } -> $answer:ty;
    )*) => {$(
        $(#[$doc])*
        #[derive(Clone, Debug, ::serde::Serialize, ::serde::Deserialize)]
        $visibility struct $name { $($(#[$field_doc])* pub $field: $type),* }

        impl $crate::Call for $name {
            const KIND: &'static str = stringify!($name);
            type Answer = $answer;
        }
    )*};
}

/// A call, an answer or a notice, in its serialised form.
#[derive(Clone, Serialize, Deserialize)]
pub struct Message {
    pub(crate) kind: SmolStr,
    pub(crate) purpose: Purpose,
    bytes: Vec<u8>,
    /// Decodes the bytes for a trace. An engine with real sockets loses it.
    #[serde(skip)]
    inspect: Option<Inspect>,
}

type Inspect = fn(&[u8], &mut dyn FnMut(&dyn Content));

/// What a trace needs of a call or an answer, whatever its type is.
trait Content: Debug {
    fn operations(&self) -> Vec<u64>;

    fn traced(&self) -> MessageContent;
}

impl<T: Serialize + Debug> Content for T {
    fn operations(&self) -> Vec<u64> {
        operations_in(self)
    }

    fn traced(&self) -> MessageContent {
        MessageContent::from_value(self)
    }
}

/// A call and its answer have the same random number.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Purpose {
    Call(u64),
    Answer(u64),
    /// A call without an answer.
    Notice,
}

impl Message {
    pub(crate) fn new<T: Serialize + DeserializeOwned + Debug>(
        kind: &'static str,
        purpose: Purpose,
        content: &T,
    ) -> Self {
        let mut bytes = Vec::with_capacity(USUAL_BYTES);
        wrack_sim::disk::encode(content, &mut bytes);
        let inspect: Inspect = |bytes, look| look(&decode::<T>(bytes));
        Self { kind: SmolStr::new_static(kind), purpose, bytes, inspect: Some(inspect) }
    }

    pub(crate) fn is_answer(&self) -> bool {
        matches!(self.purpose, Purpose::Answer(_))
    }

    pub(crate) fn content<T: DeserializeOwned>(&self) -> T {
        decode(&self.bytes)
    }

    /// The kind of the call, or `answer to` that, and the operations that it carries.
    pub fn describe(&self) -> TracedMessage {
        let mut operations = Vec::new();
        if let Some(inspect) = self.inspect {
            inspect(&self.bytes, &mut |content| operations = content.operations());
        }
        let kind = match self.purpose {
            Purpose::Answer(_) => format!("an answer to {}", self.kind).into(),
            _ => self.kind.clone(),
        };
        TracedMessage { kind, operations }
    }

    /// The call, or what it returns, for the trace.
    #[doc(hidden)]
    pub fn traced_content(&self) -> MessageContent {
        let mut traced = MessageContent::Text(self.kind.clone());
        let Some(inspect) = self.inspect else { return traced };
        inspect(&self.bytes, &mut |content| traced = content.traced());
        match (self.purpose, traced) {
            (Purpose::Answer(number), traced) => {
                // Only a value without content, such as `()`, is encoded as no bytes.
                let result = (!self.bytes.is_empty()).then(|| traced.term());
                let term = Term::answer(self.kind.clone(), result).pack();
                MessageContent::Call { number, is_answer: true, term }
            }
            (Purpose::Call(number), traced) => {
                MessageContent::Call { number, is_answer: false, term: traced.term().pack() }
            }
            (Purpose::Notice, traced) => traced,
        }
    }
}

fn decode<T: DeserializeOwned>(bytes: &[u8]) -> T {
    postcard::from_bytes(bytes).expect("two calls of one design do not have the same name")
}

impl Debug for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Some(inspect) = self.inspect else { return f.write_str(&self.kind) };
        let mut written = Ok(());
        inspect(&self.bytes, &mut |content| {
            written = match self.purpose {
                Purpose::Answer(_) => write!(f, "{} returns {content:?}", self.kind),
                _ => content.fmt(f),
            };
        });
        written
    }
}
