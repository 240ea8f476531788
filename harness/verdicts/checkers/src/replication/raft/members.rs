//! The members that each node counts (thesis chapter 4).

use wrack_history::{NodeIndex, Value};

/// A node that could stand for election.
pub(super) struct Candidate<'a> {
    pub node: NodeIndex,
    /// The members that it knows.
    pub members: &'a [NodeIndex],
}

/// Reads the members from the value of a fact; `None` if it has another form.
pub(super) fn read(value: &Value) -> Option<Vec<NodeIndex>> {
    let Value::List(members) = value else { return None };
    let index = |member: &Value| NodeIndex::try_from(member.as_integer()?).ok();
    members.iter().map(index).collect()
}

/// Whether both nodes could now be elected by majorities that share no node. `is_voter` returns
/// whether the first node would vote for the second one.
pub(super) fn are_split(
    one: &Candidate<'_>,
    other: &Candidate<'_>,
    is_voter: impl Fn(NodeIndex, NodeIndex) -> bool,
) -> bool {
    let votes = |member: NodeIndex, of: &Candidate<'_>, against: &Candidate<'_>| {
        member != against.node
            && of.members.contains(&member)
            && (member == of.node || is_voter(member, of.node))
    };
    let (mut only_one, mut only_other, mut both) = (0, 0, 0);
    let others = other.members.iter().filter(|member| !one.members.contains(member));
    for member in one.members.iter().chain(others) {
        match (votes(*member, one, other), votes(*member, other, one)) {
            (true, true) => both += 1,
            (true, false) => only_one += 1,
            (false, true) => only_other += 1,
            (false, false) => (),
        }
    }
    let is_member = |candidate: &Candidate<'_>| candidate.members.contains(&candidate.node);
    let missing = |candidate: &Candidate<'_>, certain: usize| {
        (candidate.members.len() / 2 + 1).saturating_sub(certain)
    };
    is_member(one)
        && is_member(other)
        && missing(one, only_one) + missing(other, only_other) <= both
}

#[cfg(test)]
mod tests {
    use super::*;

    fn split(one: (NodeIndex, &[NodeIndex]), other: (NodeIndex, &[NodeIndex])) -> bool {
        let candidate = |(node, members)| Candidate { node, members };
        are_split(&candidate(one), &candidate(other), |_, _| true)
    }

    #[test]
    fn majorities_of_neighbouring_memberships_share_a_node() {
        assert!(!split((0, &[0, 1, 2, 3]), (1, &[0, 1, 2])));
        assert!(!split((0, &[0, 1, 2]), (1, &[0, 1, 2])));
        assert!(!split((0, &[0, 1]), (2, &[0, 1, 2])));
    }

    #[test]
    fn two_changes_of_four_members_can_lead_to_two_majorities() {
        assert!(split((0, &[0, 2, 3]), (1, &[1, 2, 3])));
        assert!(split((0, &[0, 1, 2]), (1, &[0, 1, 3])) == split((1, &[0, 1, 3]), (0, &[0, 1, 2])));
        assert!(!split((0, &[1, 2, 3]), (1, &[1, 2, 3])), "n1 is not a member itself");
    }

    #[test]
    fn a_node_with_a_newer_log_gives_no_vote() {
        let one = Candidate { node: 0, members: &[0, 2, 3] };
        let other = Candidate { node: 1, members: &[1, 2, 3] };
        assert!(!are_split(&one, &other, |_, candidate| candidate == 1));
    }
}
