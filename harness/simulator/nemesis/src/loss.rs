//! Loss: messages are lost.

use wrack_history::catalogue::{FaultInfo, Lasting, Needs, ParameterInfo};
use wrack_history::fault_detail::LinkEffect;
use wrack_history::{FaultKind, Settings};
use wrack_sim::network::LinkAction;

use crate::links::{DIRECTION, MESSAGES, OnLinks, PORT, TARGET, TOWARDS};
use crate::profile::{FaultProfile, FindingName};
use crate::{FaultBehaviour, FaultEntry};

pub const INFO: FaultInfo = FaultInfo {
    name: FaultKind::Loss.name(),
    code: "X03",
    doc: "\
Messages are lost without notice, each with the probability `share`. A client whose message is \
lost times out.

`messages` selects the kind of messages. If a request is lost, the operation never takes place. If \
a response is lost, the operation has taken place but the client cannot know, and retries: this is \
how one payment is charged twice. `peers` are messages between nodes, and a design may define \
names for kinds of them.

By default messages are lost on all links. `target` selects nodes or clients whose links lose \
messages. With `towards`, only the links between the two do. `direction` selects one way.

After healing, all further messages arrive. Lost ones stay lost.",
    parameters: &[
        ParameterInfo::share("share", 20_000, "Share of messages that are lost."),
        MESSAGES,
        PORT,
        TARGET,
        TOWARDS,
        DIRECTION,
    ],
    effect: "messages dropped",
    lasts: Lasting::For,
    needs: Needs::Nothing,
};

const PROFILE: FaultProfile = FaultProfile {
    finding: FindingName::Family,
    loses_messages: true,
    is_transient: true,
    ..FaultProfile::USUAL
};

pub const ENTRY: FaultEntry = FaultEntry { info: &INFO, profile: PROFILE, build };

fn build(settings: &Settings) -> Box<dyn FaultBehaviour> {
    let share = settings.per_million("share").expect("`share` has a default");
    let effect = LinkEffect::Loss { share };
    let action = LinkAction::Lose { per_million: share };
    Box::new(OnLinks::new(settings, action, effect))
}

#[cfg(test)]
mod tests {
    use wrack_history::Setting;
    use wrack_sim::MessageClass;

    use crate::testbed::{MS, fault, run};

    #[test]
    fn its_share_of_messages_is_lost_and_counted() {
        let half = Setting::PerMillion(500_000);
        let result = run(&[fault("loss").at(100).lasts(700).with("share", half)]);
        let lost = (result.recording.messages - result.heard.len() as u64) as i64;
        assert!((result.faults[0].effect as i64 - lost).abs() < 20, "{lost}");
        let sent = result.recording.messages as i64;
        assert!((sent * 25 / 100..sent * 42 / 100).contains(&lost), "{lost} of {sent}");
        assert_eq!(result.faults[0].unit, "messages dropped");
    }

    #[test]
    fn two_losses_draw_independently() {
        let half = |id| fault("loss").id(id).with("share", Setting::PerMillion(500_000));
        let result = run(&[half(0), half(1)]);
        let (arrived, sent) = (result.heard.len() as u64, result.recording.messages);
        assert!((sent * 25 / 100..sent * 40 / 100).contains(&arrived), "{arrived} of {sent}");
    }

    #[test]
    fn a_kind_that_the_design_names_is_lost_alone() {
        let all = fault("loss").at(0).with("share", Setting::PerMillion(1_000_000));
        let result = run(&[all.with("messages", Setting::Choice("invalidation".into()))]);
        let classes = result.received_between(0, 1_000, |heard| heard.class);
        assert!(!classes.contains(&MessageClass::Peer("invalidation")));
        assert!(classes.contains(&MessageClass::Peer("replication")));
        assert_eq!(result.words(0), "100% of invalidation messages lost on every link");
    }

    #[test]
    fn losing_responses_affects_only_responses_until_it_is_healed() {
        let all = Setting::PerMillion(1_000_000);
        let lossy = fault("loss").at(200).lasts(200).with("share", all);
        let result = run(&[lossy.with("messages", Setting::Choice("responses".into()))]);
        let classes = |from, to| result.received_between(from, to, |heard| heard.class);
        let response = MessageClass::Response;
        assert!(!classes(206, 400).contains(&response));
        assert!(classes(206, 400).contains(&MessageClass::Request));
        assert!(classes(206, 400).contains(&MessageClass::Peer("invalidation")));
        assert!(classes(410, 600).contains(&response));
        let (first, last) = result.faults[0].effect_span_ns.unwrap();
        assert!(200 * MS <= first && last <= 400 * MS);
        assert_eq!(result.words(0), "100% of responses lost on every link");
    }
}
