//! Bit rot: records on a disk become corrupt.

use wrack_history::catalogue::{FaultInfo, Lasting, Needs, ParameterInfo, ParameterKind};
use wrack_history::fault_detail::NodeEffect;
use wrack_history::{FaultKind, Settings, SmolStr, Target};
use wrack_sim::disk::Damage;

use crate::context::{FaultContext, Injected, NoTarget};
use crate::profile::{Data, Family, FaultProfile};
use crate::{FaultBehaviour, FaultEntry};

const FLIPPED: &str = "flipped";
const TORN: &str = "torn";
const MISDIRECTED: &str = "misdirected";

pub const INFO: FaultInfo = FaultInfo {
    name: FaultKind::BitRot.name(),
    code: "X14",
    doc: "\
Some records on a disk change silently after they were written. `damage` selects the kind. With \
`flipped`, one bit of each record changes, as in a worn flash cell. With `torn`, the device \
reported a complete write, but wrote only the beginning. With `misdirected`, a controller wrote \
another record in its place, complete with its checksum.

A read detects the damage, because the checksum of a record also covers its position. Nodes read \
their log only when they boot, so combine this fault with a `crash`. A reader treats the log as \
ending before the first unreadable record, even if intact records follow. A node that mistakes the \
damage for the torn end of a crash, and truncates its log there, discards acknowledged data. Named \
cells are not affected.

`records` are drawn from all records that are on the disk at that moment, and the same one may be \
drawn twice. There is nothing to heal.

On a running system, the fault kills the member, damages sectors of the files in its data folder, \
and starts it again. There, `torn` truncates a file.",
    parameters: &[
        ParameterInfo::required("target", ParameterKind::Target, "Nodes whose disk is affected."),
        ParameterInfo::integer("records", (1, 1_000_000), 1, "Number of records to damage."),
        ParameterInfo::choice("damage", &[FLIPPED, TORN, MISDIRECTED], FLIPPED, "Kind of damage."),
    ],
    effect: "records corrupted",
    lasts: Lasting::Instant,
    needs: Needs::Nothing,
};

const PROFILE: FaultProfile =
    FaultProfile { family: Family::Restart, data: Data::Damaged, ..FaultProfile::USUAL };

pub const ENTRY: FaultEntry = FaultEntry { info: &INFO, profile: PROFILE, build };

fn build(settings: &Settings) -> Box<dyn FaultBehaviour> {
    Box::new(BitRot {
        target: settings.target("target").expect("`target` is required"),
        records: settings.integer("records").expect("`records` has a default") as u64,
        damage: settings.choice("damage").expect("`damage` has a default"),
    })
}

struct BitRot {
    target: Target,
    records: u64,
    damage: SmolStr,
}

impl BitRot {
    /// The damage to a record, selected by a random number; `records` is the length of the log.
    fn damage(&self, drawn: u64, records: u64) -> Damage {
        match self.damage.as_str() {
            TORN => Damage::Torn(drawn),
            MISDIRECTED => Damage::Overwritten { by: (drawn % records) as usize },
            _ => Damage::Flipped(drawn),
        }
    }
}

impl FaultBehaviour for BitRot {
    fn inject(&mut self, context: &mut FaultContext<'_>) -> Result<Injected, NoTarget> {
        let nodes = context.resolve_servers(&self.target)?;
        for node in &nodes {
            let records = context.world.records(*node) as u64;
            for _ in 0..self.records.min(records) {
                let (record, drawn) = (context.stream.below(records), context.stream.word());
                let damage = self.damage(drawn, records);
                context.world.damage_record(context.handle, *node, record as usize, damage);
            }
        }
        let effect = NodeEffect::BitRot { records: self.records, damage: self.damage.clone() };
        Ok(context.injected(effect, &nodes))
    }

    fn heal(&mut self, _: &mut FaultContext<'_>) {}
}

#[cfg(test)]
mod tests {
    use wrack_history::Setting;

    use crate::testbed::{fault, run};

    #[test]
    fn the_given_number_of_records_becomes_corrupt() {
        let rot = fault("bit-rot").at(500).on("n2").with("records", Setting::Integer(3));
        let result = run(&[rot]);
        assert_eq!(result.faults[0].effect, 3);
        assert_eq!(result.faults[0].unit, "records corrupted");
        assert_eq!(result.words(0), "3 records of n2, flipped");
        assert_eq!(result.faults[0].nodes, ["n2"]);
    }

    #[test]
    fn a_record_can_be_torn_or_overwritten_by_another() {
        for damage in ["torn", "misdirected"] {
            let rot = fault("bit-rot").at(500).on("n2").with("records", Setting::Integer(3));
            let result = run(&[rot.with("damage", Setting::Choice(damage.into()))]);
            assert_eq!(result.faults[0].effect, 3);
            assert_eq!(result.words(0), format!("3 records of n2, {damage}"));
        }
    }

    #[test]
    fn an_empty_disk_does_not_rot() {
        let result = run(&[fault("bit-rot").at(0).on("n2")]);
        assert_eq!(result.faults[0].effect, 0);
    }
}
