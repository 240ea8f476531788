//! The macros that declare a design, and what they expand to.

use std::future::poll_fn;
use std::ops::Range;
use std::pin::Pin;
use std::task::Poll;

use wrack_history::catalogue::numbered_nodes;
pub use wrack_history::catalogue::{DesignInfo, ParameterInfo, Tolerance, VariantInfo};
pub use wrack_history::trace::MessageContent;
use wrack_history::{Setting, SmolStr};
pub use wrack_history::{Settings, TracedMessage};
pub use wrack_sim::{Cluster, Design, Flow, NodeId, Wire};

pub use crate::calling::ANSWER_NS as USUAL_CALL_TIMEOUT_NS;
pub use crate::node::Task;
use crate::{Message, Node};

/// Declares a design. [The front page](crate) has an example; `variants`, `parameters`, `call_timeout_ns` and `kinds` may be left out.
///
/// | part | declares |
/// |---|---|
/// | `struct` | the design, with a `DesignInfo` whose variants, parameters and nodes follow |
/// | `variants` | `enum Variant`: `Reference`, and the broken ones with their names in scenario files. `{ broken: false }` follows one that keeps the guarantees |
/// | `parameters` | `struct Rules`, with these fields and `variant`. Each names a function of `ParameterInfo`, without its name and doc |
/// | `nodes` | a [`Group`](crate::Group) for each entry: its name, perhaps the parameter that counts its nodes, and its `async fn(&Node, Rules)`. Counted nodes are `name-1`, `name-2` …, or have their number in place of a `{}` |
/// | `clients` | the groups that take requests |
/// | `call_timeout_ns` | the timeout that results report as raised on slow links. The default is the timeout of [`Node::call`]; write `None` if every call has a fixed timeout |
/// | `kinds` | what faults select by a name in `messages`, if that is not the name of a call: `"lock" = [Lock, Unlock]` are these calls and their answers, `[Fetch.calls]` and `[Fetch.answers]` one direction |
#[macro_export]
macro_rules! design {
    (
        $(#[$doc:meta])* $visibility:vis struct $design:ident = $info:expr;
        $(variants { $($(#[doc = $variant_doc:literal])+ $variant:ident = $variant_name:literal $({ broken: $broken:literal })?),* $(,)? })?
        $(parameters { $(
            $(#[doc = $parameter_doc:literal])+
            $parameter:ident: $type:ty = $kind:ident($($argument:expr),*) $(.$more:ident($($more_argument:expr),*))*
        ),* $(,)? })?
        nodes { $($group:ident = $name:literal $(* $count:ident)? => $run:path),+ $(,)? }
        clients = $($entries:ident),+;
        $(call_timeout_ns = $call_timeout_ns:expr;)?
        $(kinds { $($message_kind:literal = [$($call:ident $(.$direction:ident)?),+ $(,)?]),+ $(,)? })?
    ) => {
        $(#[$doc])*
        $visibility struct $design;

        $crate::declare_rules! {
            variants { $($($(#[doc = $variant_doc])+ $variant = $variant_name $({ broken: $broken })?),*)? }
            parameters { $($(
                $(#[doc = $parameter_doc])+
                $parameter: $type = $kind($($argument),*) $(.$more($($more_argument),*))*
            ),*)? }
            nodes { $($name $(* $count)?),+ }
        }

        #[allow(non_camel_case_types, clippy::upper_case_acronyms, reason = "it only numbers the constants")]
        enum Groups { $($group),+ }
        $(
            #[allow(dead_code, reason = "not every group is called")]
            const $group: $crate::Group = $crate::Group(Groups::$group as usize);
        )+

        const _: () = {
            use $crate::declare::*;

            impl Design for $design {
                type Peer = $crate::Message;
                type Node = Flow<Wire<$crate::Message>>;
                const INFO: &'static DesignInfo = &DesignInfo {
                    variants: <Rules as Declared>::INFO.variants,
                    parameters: <Rules as Declared>::INFO.parameters,
                    nodes: <Rules as Declared>::INFO.nodes,
                    ..$info
                };
                const CALL_TIMEOUT_NS: Option<u64> = [$($call_timeout_ns,)? Some(USUAL_CALL_TIMEOUT_NS)][0];

                fn boot(cluster: &Cluster, id: NodeId) -> Self::Node {
                    let mains: &[for<'a> fn(&'a $crate::Node, Rules) -> Task<'a>] =
                        &[$(|node, rules| Box::pin($run(node, rules))),+];
                    let rules = <Rules as Declared>::of(cluster);
                    Declared::layout(&rules).boot((cluster, id), mains, rules)
                }

                fn kind(message: &$crate::Message) -> &'static str {
                    $($(if $(Selection::of::<$call>()$(.$direction())?.contains(message))||+ {
                        return $message_kind;
                    })+)?
                    declared_kind(message, Self::INFO)
                }

                fn describe(message: &$crate::Message) -> TracedMessage {
                    message.describe()
                }

                fn message_content(message: &$crate::Message) -> $crate::declare::MessageContent {
                    message.traced_content()
                }

                fn entries(cluster: &Cluster) -> Vec<NodeId> {
                    let layout = Declared::layout(&<Rules as Declared>::of(cluster));
                    [$($entries),+].iter().flat_map(|group| layout.ids().swap_remove(group.0)).map(NodeId).collect()
                }
            }
        };
    };
}

/// The half of [`design!`] that declares `Variant` and `Rules`, and implements [`Declared`]. Reference designs with
/// messages and nodes of their own use it alone. Beyond the syntax of `design!`:
///
/// | syntax | meaning |
/// |---|---|
/// | a visibility before `variants` | that of `Variant`, `Rules` and its fields |
/// | `reference = "…";` | the description of the reference |
/// | a parameter without a type | it gets no field, and the design reads it from the settings |
/// | no `nodes` | `n1`, `n2` … |
#[doc(hidden)]
#[macro_export]
macro_rules! declare_rules {
    (
        $visibility:vis variants {
            $(reference = $reference_doc:literal;)?
            $($(#[doc = $variant_doc:literal])+ $variant:ident = $variant_name:literal $({ broken: $broken:literal })?),* $(,)?
        }
        $(parameters { $(
            $(#[doc = $parameter_doc:literal])+
            $parameter:ident $(: $type:ty)? = $kind:ident($($argument:expr),*) $(.$more:ident($($more_argument:expr),*))*
        ),* $(,)? })?
        $(nodes { $($name:literal $(* $count:ident)?),+ })?
    ) => {
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        $visibility enum Variant { Reference, $($variant),* }

        #[derive(Clone, Copy, Debug)]
        #[allow(dead_code, reason = "a design may have no variants")]
        $visibility struct Rules { $visibility variant: Variant, $($($($visibility $parameter: $type,)?)*)? }

        const _: () = {
            use $crate::declare::*;

            const PARAMETERS: &[ParameterInfo] = &[$($(
                ParameterInfo::$kind(stringify!($parameter), $($argument,)* concat!($($parameter_doc),+).trim_ascii())
                    $(.$more($($more_argument),*))*
            ),*)?];

            impl Declared for Rules {
                const INFO: DesignInfo = DesignInfo {
                    variants: &[
                        VariantInfo { $(doc: $reference_doc,)? ..DesignInfo::BLANK.variants[0] },
                        $(VariantInfo {
                            $(broken: $broken,)?
                            ..VariantInfo::broken($variant_name, concat!($($variant_doc),+).trim_ascii())
                        }),*
                    ],
                    parameters: PARAMETERS,
                    nodes: <Self as Declared>::names,
                    ..DesignInfo::BLANK
                };

                #[allow(unused_variables, reason = "a design may have no parameters")]
                fn read(variant: &str, settings: &Settings) -> Self {
                    let variant = match variant { $($variant_name => Variant::$variant,)* _ => Variant::Reference };
                    Self { variant, $($($($parameter: parameter::<$type>(stringify!($parameter), settings, PARAMETERS),)?)*)? }
                }

                fn layout(&self) -> Layout {
                    Layout(vec![$($(($name, None$(.or(Some(self.$count)))?)),+)?])
                }
            }
        };
    };
}

/// The `Rules` of a design: its variant and its parameters.
pub trait Declared: Sized {
    /// The variants, parameters and nodes of the design. All other fields are blank.
    const INFO: DesignInfo;

    /// A parameter that the settings lack has its default.
    fn read(variant: &str, settings: &Settings) -> Self;

    fn layout(&self) -> Layout;

    fn of(cluster: &Cluster) -> Self {
        Self::read(&cluster.variant, &cluster.settings)
    }

    fn names(settings: &Settings) -> Vec<SmolStr> {
        let layout = Self::read("", settings).layout();
        if layout.0.is_empty() { numbered_nodes(settings) } else { layout.names() }
    }
}

/// Runs futures side by side until all have ended. The parts of a node usually never do.
#[macro_export]
macro_rules! join {
    ($($part:expr),+ $(,)?) => {{
        $crate::declare::join_all(&mut [$(Some(::std::pin::pin!($part))),+]).await;
    }};
}

/// The faults of the crash-recovery model, for `tolerates`. A design tolerates them if everything that matters is on a
/// disk and everything else can be requested again:
/// - Any number of nodes crash, pause, and restart with what their disks had synced.
/// - Clocks are wrong.
/// - Messages are delayed, lost, duplicated and reordered.
///
/// Retries are recognised by their idempotency key only. The arguments add faults and limits.
#[macro_export]
macro_rules! crash_recovery {
    ($($more:literal),* $(,)?) => {
        &$crate::declare::Tolerance::any([
            "clock-step",
            "crash",
            "disk-error",
            "disk-full",
            "drift",
            "duplicate",
            "failpoint",
            "grey-link",
            "latency",
            "loss",
            "partition",
            "pause",
            "reorder",
            "slow-disk",
            "not client.key=colliding",
            "not client.key=none and client.attempts>1",
            "not client.key=none and duplicate.messages=all",
            "not client.key=none and duplicate.messages=requests",
            $($more),*
        ])
    };
}

/// Polls the parts in their order, and empties the place of each that has ended.
pub async fn join_all(parts: &mut [Option<Pin<&mut (dyn Future<Output = ()> + '_)>>]) {
    poll_fn(|waker| {
        for part in &mut *parts {
            part.take_if(|part| part.as_mut().poll(waker).is_ready());
        }
        if parts.iter().all(Option::is_none) { Poll::Ready(()) } else { Poll::Pending }
    })
    .await;
}

/// The name of each group, and the number of its nodes if they are numbered.
pub struct Layout(pub Vec<(&'static str, Option<usize>)>);

impl Layout {
    pub fn names(&self) -> Vec<SmolStr> {
        let of_group = |(name, count): &(&str, Option<usize>)| match count {
            None => vec![SmolStr::new(name)],
            Some(count) => (1..=*count).map(|number| numbered(name, number)).collect(),
        };
        self.0.iter().flat_map(of_group).collect()
    }

    pub fn ids(&self) -> Vec<Range<u16>> {
        let mut end = 0;
        let next = |(_, count): &(_, Option<usize>)| {
            let start = end;
            end += count.unwrap_or(1) as u16;
            start..end
        };
        self.0.iter().map(next).collect()
    }

    pub fn boot<R: 'static>(
        &self,
        (cluster, id): (&Cluster, NodeId),
        mains: &[for<'a> fn(&'a Node, R) -> Task<'a>],
        rules: R,
    ) -> Flow<Wire<Message>> {
        let (groups, conditions) = (self.ids(), cluster.conditions);
        let main = mains[groups.partition_point(|group| group.end <= id.0)];
        Flow::new(async move |cx| {
            let node = Node::new(cx, &groups, conditions);
            node.drive(main(&node, rules)).await;
        })
    }
}

fn numbered(name: &str, number: usize) -> SmolStr {
    match name.split_once("{}") {
        Some((before, after)) => format!("{before}{number}{after}").into(),
        None => format!("{name}-{number}").into(),
    }
}

/// The kind that the design declares for a message: the name of its call, in any case.
pub fn declared_kind(message: &Message, info: &DesignInfo) -> &'static str {
    let mut kinds = info.messages.iter().map(|kind| kind.name);
    kinds.find(|kind| kind.eq_ignore_ascii_case(&message.kind)).unwrap_or_default()
}

/// The messages of one type of call, in `kinds` of [`design!`].
pub struct Selection {
    kind: &'static str,
    /// `None` for both directions.
    is_answer: Option<bool>,
}

impl Selection {
    pub fn of<C: crate::Call>() -> Self {
        Self { kind: C::KIND, is_answer: None }
    }

    pub fn calls(self) -> Self {
        Self { is_answer: Some(false), ..self }
    }

    pub fn answers(self) -> Self {
        Self { is_answer: Some(true), ..self }
    }

    pub fn contains(&self, message: &Message) -> bool {
        message.kind == self.kind && self.is_answer.is_none_or(|is| is == message.is_answer())
    }
}

/// The type of a field of `Rules`.
pub trait Parameter: Sized {
    fn of(setting: Setting) -> Option<Self>;

    /// The value of an optional parameter that the scenario does not set.
    fn absent() -> Option<Self> {
        None
    }
}

impl<T: Parameter> Parameter for Option<T> {
    fn of(setting: Setting) -> Option<Self> {
        T::of(setting).map(Some)
    }

    fn absent() -> Option<Self> {
        Some(None)
    }
}

macro_rules! parameters {
    ($($type:ty: $pattern:pat => $value:expr;)*) => {$(
        impl Parameter for $type {
            fn of(setting: Setting) -> Option<Self> {
                if let $pattern = setting { Some($value) } else { None }
            }
        }
    )*};
}

parameters! {
    bool: Setting::Flag(flag) => flag;
    i64: Setting::Integer(number) => number;
    usize: Setting::Integer(number @ 0..) => number as usize;
    u32: Setting::PerMillion(share) => share;
    u64: Setting::Duration(ns) => ns;
}

pub fn parameter<T: Parameter>(name: &str, settings: &Settings, infos: &[ParameterInfo]) -> T {
    let default = || infos.iter().find(|info| info.name == name)?.default.map(Setting::from);
    settings.0.get(name).cloned().or_else(default).map_or_else(T::absent, T::of).unwrap_or_else(|| {
        panic!("the parameter `{name}` has the wrong type: a flag is bool, an integer i64 or usize, a share u32, a duration u64")
    })
}
