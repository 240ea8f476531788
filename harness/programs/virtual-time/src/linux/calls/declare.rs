//! Turns the [table](super::table) into structs of arguments, the dispatch, the filter and the log.

use syscalls::Sysno;
use wrack_tracee::{Rule, Stops, Test, Tid};

use super::Caller;
use super::arguments::Argument;

/// A system call as the registers of its thread have it.
pub struct RawCall {
    pub tid: Tid,
    pub number: Sysno,
    pub arguments: [u64; 6],
}

/// A struct of the table.
pub trait Arguments {
    fn number(&self) -> Sysno;

    /// Visits the fields that its call has, with their names, in the order of the registers.
    fn visit(&mut self, visitor: &mut dyn FnMut(&str, &mut dyn Argument));
}

pub fn decode<A: Arguments>(mut arguments: A, call: &RawCall) -> A {
    let mut registers = call.arguments.into_iter();
    arguments.visit(&mut |_, field| field.decode(call, registers.next().expect("there are six")));
    arguments
}

pub fn encode(arguments: &mut dyn Arguments) -> Vec<u64> {
    let mut registers = Vec::with_capacity(6);
    arguments.visit(&mut |_, field| registers.push(field.encode()));
    registers
}

pub fn show(arguments: &mut dyn Arguments, caller: &Caller<'_>) -> String {
    let mut shown = Vec::new();
    arguments.visit(&mut |name, field| shown.push(format!("{name}={}", field.show(caller))));
    shown.join(", ")
}

/// The rule of a call with these arguments, which stops if the named one passes a test.
pub fn rule(number: Sysno, names: &[&str], test: Option<(&str, Test)>) -> Rule {
    let stops = test.map_or(Stops::Always, |(name, test)| {
        let argument = names.iter().position(|other| *other == name).expect("it is an argument");
        Stops::If(argument as u32, test)
    });
    Rule { number: number as u32, stops }
}

macro_rules! table {
    (
        handled {$(
            $(#[$doc:meta])*
            $Struct:ident($($field:ident: $Type:ty),* $(,)?) {$(
                $call:ident($($argument:ident),*) $(if $tested:ident is $test:expr)?
                    => $handler:path;
            )*}
        )*}
        native { $($native:ident)* }
        absent { $($absent:ident)* }
    ) => {
        $(
            $(#[$doc])*
            #[derive(Clone, Copy)]
            pub struct $Struct {
                pub number: Sysno,
                $(pub $field: $Type,)*
            }

            impl $Struct {
                fn of(call: &RawCall) -> Self {
                    declare::decode(Self { number: call.number, $($field: <_>::default()),* }, call)
                }
            }

            impl Arguments for $Struct {
                fn number(&self) -> Sysno {
                    self.number
                }

                fn visit(&mut self, visitor: &mut dyn FnMut(&str, &mut dyn Argument)) {
                    match self.number {
                        $(Sysno::$call => {
                            $(visitor(stringify!($argument), &mut self.$argument);)*
                        })*
                        other => unreachable!("{other} has other arguments"),
                    }
                }
            }
        )*

        /// A call that stands twice in the table is an unreachable pattern here.
        #[deny(unreachable_patterns)]
        pub fn handle(caller: &mut Caller<'_>, call: &RawCall) -> Outcome {
            match call.number {
                $($(Sysno::$call => $handler(caller, $Struct::of(call)),)*)*
                $(Sysno::$native)|* => Ok(Step::Kernel),
                $(Sysno::$absent)|* => Err(Errno::NOSYS),
                other => {
                    caller.note_unmodelled(&format!("calls {other}"));
                    Err(Errno::NOSYS)
                }
            }
        }

        /// The arguments of a call, for the log.
        pub fn show(call: &RawCall, caller: &Caller<'_>) -> String {
            match call.number {
                $($(Sysno::$call)|* => declare::show(&mut $Struct::of(call), caller),)*
                _ => "...".into(),
            }
        }

        /// The rules for the `seccomp` filter.
        pub fn rules() -> Vec<Rule> {
            vec![
                $($({
                    let test = None$(.or(Some((stringify!($tested), $test))))?;
                    declare::rule(Sysno::$call, &[$(stringify!($argument)),*], test)
                },)*)*
                $(Rule { number: Sysno::$native as u32, stops: Stops::Never },)*
            ]
        }
    };
}
pub(super) use table;
