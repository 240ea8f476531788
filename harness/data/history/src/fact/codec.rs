//! The stored form of facts. Files and trace hashes represent a [`Reported`] as a custom fact.

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use smol_str::SmolStr;

use super::{Fact, Incident, Reported};
use crate::digest::Digest;
use crate::value::Value;

// `Fact::serialize` and `Fact::deserialize` are the functions that `remote = "Self"` derives.
impl Serialize for Fact {
    fn serialize<S: Serializer>(&self, to: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Reported(reported) => Self::serialize(&encode(reported), to),
            other => Self::serialize(other, to),
        }
    }
}

impl<'de> Deserialize<'de> for Fact {
    fn deserialize<D: Deserializer<'de>>(from: D) -> Result<Self, D::Error> {
        let fact = Self::deserialize(from)?;
        Ok(decode(&fact).map_or(fact, Self::Reported))
    }
}

/// What a fact adds to the trace hash. The message of a failed assertion is left out, because it is a sentence.
#[inline]
pub fn digest_of_fact(fact: &Fact) -> u64 {
    match fact {
        Fact::AssertionFailed { name, .. } => Digest::of(name),
        Fact::Reported(reported) => Digest::of(&encode(reported)),
        other => Digest::of(other),
    }
}

fn encode(reported: &Reported) -> Fact {
    use Value::Text;
    let number = |number: u64| Value::Integer(number.cast_signed());
    let (name, value) = match reported.clone() {
        Reported::Created { resource, owner, by } => {
            ("wrack.created", Value::list([Text(resource), Text(owner), number(by.into())]))
        }
        Reported::Destroyed(resource) => ("wrack.destroyed", Text(resource)),
        Reported::Reset => ("wrack.reset", Value::Nil),
        Reported::External => ("wrack.external", Value::Nil),
        Reported::Released(owner) => ("wrack.released", Text(owner)),
        Reported::Audited { operation, entry } => {
            ("wrack.audited", Value::pair(number(operation), number(entry)))
        }
        Reported::DeadLettered(operation) => ("wrack.dead-lettered", number(operation)),
        Reported::Exited => ("wrack.exited", Value::Bool(true)),
        Reported::Claimed(what) => ("wrack.claimed", Text(what)),
        Reported::Unclaimed(what) => ("wrack.unclaimed", Text(what)),
        Reported::Decided(what, value) => ("wrack.decided", Value::pair(Text(what), value)),
        Reported::Purged(entry) => ("wrack.purged", number(entry)),
        Reported::Counted(incident) => ("wrack.counted", incident.metric().into()),
    };
    Fact::Custom { name: SmolStr::new_static(name), value }
}

fn decode(fact: &Fact) -> Option<Reported> {
    use Value::{Bool, Integer, Nil, Text};
    let Fact::Custom { name, value } = fact else { return None };
    let parts = value.as_list().unwrap_or(std::slice::from_ref(value));
    Some(match (name.strip_prefix("wrack.")?, parts) {
        ("created", [Text(resource), Text(owner), Integer(by)]) => {
            let by = (*by).try_into().ok()?;
            Reported::Created { resource: resource.clone(), owner: owner.clone(), by }
        }
        ("destroyed", [Text(resource)]) => Reported::Destroyed(resource.clone()),
        ("reset", [Nil]) => Reported::Reset,
        ("external", [Nil]) => Reported::External,
        ("released", [Text(owner)]) => Reported::Released(owner.clone()),
        ("audited", [Integer(operation), Integer(entry)]) => {
            Reported::Audited { operation: operation.cast_unsigned(), entry: entry.cast_unsigned() }
        }
        ("dead-lettered", [Integer(operation)]) => {
            Reported::DeadLettered(operation.cast_unsigned())
        }
        // Results store the exit of a real program under the same name, with its status as the value.
        ("exited", [Bool(true)]) => Reported::Exited,
        ("claimed", [Text(what)]) => Reported::Claimed(what.clone()),
        ("unclaimed", [Text(what)]) => Reported::Unclaimed(what.clone()),
        ("decided", [Text(what), value]) => Reported::Decided(what.clone(), value.clone()),
        ("purged", [Integer(entry)]) => Reported::Purged(entry.cast_unsigned()),
        ("counted", [Text(metric)]) => {
            Reported::Counted(Incident::ALL.into_iter().find(|one| one.metric() == metric)?)
        }
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_report_is_read_as_it_was_written() {
        for reported in [
            Reported::Created { resource: "machine 1".into(), owner: "web".into(), by: 3 },
            Reported::Destroyed("machine 1".into()),
            Reported::Reset,
            Reported::External,
            Reported::Released("web".into()),
            Reported::Audited { operation: 7, entry: 2 },
            Reported::Purged(2),
            Reported::DeadLettered(3),
            Reported::Exited,
            Reported::Claimed("job 1".into()),
            Reported::Unclaimed("job 1".into()),
            Reported::Decided("job 1".into(), Value::list([1.into()])),
            Reported::Counted(Incident::ColdStart),
        ] {
            check_round_trip(&reported.into());
        }
    }

    #[test]
    fn a_report_is_stored_as_a_custom_fact() {
        let json = serde_json::to_string(&Fact::from(Reported::Purged(2))).unwrap();
        assert_eq!(json, r#"{"custom":{"name":"wrack.purged","value":2}}"#);
    }

    #[test]
    fn other_custom_facts_stay_custom() {
        for name in ["purged", "wrack.exited"] {
            check_round_trip(&Fact::Custom { name: name.into(), value: 2.into() });
        }
    }

    #[test]
    fn a_report_has_the_digest_of_its_stored_form() {
        let stored = Fact::Custom { name: "wrack.purged".into(), value: 2.into() };
        assert_eq!(digest_of_fact(&Reported::Purged(2).into()), Digest::of(&stored));
    }

    fn check_round_trip(fact: &Fact) {
        let json = serde_json::to_string(fact).unwrap();
        assert_eq!(serde_json::from_str::<Fact>(&json).unwrap(), *fact);
    }
}
