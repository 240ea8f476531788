//! What members and jobs need for their start, and the order of the start.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use wrack_history::SmolStr;
use wrack_history::event::ExitPolicy;

use super::{Health, Kind, System};

/// What a kind of members, or a job, needs before its command runs.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Start {
    /// The kinds that must be ready, and the jobs that must have succeeded.
    pub after: Vec<SmolStr>,
    /// The working folder; the data folder if absent. A relative path begins at `{here}`.
    pub folder: Option<String>,
    /// The paths of files with environment variables. A relative path begins at `{here}`.
    pub variables: Vec<String>,
    /// The variables of its service. Those of the description take precedence.
    pub inherited: BTreeMap<String, String>,
    /// The kinds that only must have been started.
    pub behind: Vec<SmolStr>,
    /// Shows that a member is ready, unless it has a URL for that.
    pub health: Health,
    /// Further host names of the members.
    pub aliases: Vec<String>,
    /// When a service is restarted, also during the start. Without one, a failure during the start ends the run.
    pub policy: Option<RestartPolicy>,
    /// Set if it is a service of a compose file.
    pub lifecycle: Option<Lifecycle>,
}

/// What only a service of a compose file has. It waits only for its dependencies, and can finish.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Lifecycle {
    /// The dependencies that may fail.
    pub optional: Vec<SmolStr>,
    /// Whether its standard input never ends.
    pub has_open_input: bool,
}

/// After which exits a service is restarted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum RestartPolicy {
    /// After each.
    Always,
    /// Unless it exits with 0.
    OnFailure,
}

impl RestartPolicy {
    /// Whether a restart follows such an exit.
    pub fn restarts(self, has_succeeded: bool) -> bool {
        self == Self::Always || !has_succeeded
    }
}

impl Start {
    /// The kinds and jobs that start earlier.
    pub fn awaited(&self) -> impl Iterator<Item = &SmolStr> {
        self.after.iter().chain(&self.behind)
    }

    /// Whether it cannot start if this kind or job fails.
    pub fn requires(&self, name: &SmolStr) -> bool {
        self.awaited().any(|it| it == name)
            && self.lifecycle.iter().all(|it| !it.optional.contains(name))
    }

    /// Forgets the services that do not run.
    pub(crate) fn wait_only_for(&mut self, names: &[&str]) {
        self.after.retain(|name| names.contains(&name.as_str()));
        self.behind.retain(|name| names.contains(&name.as_str()));
    }
}

/// One step of the start.
#[derive(Clone, Copy, Debug)]
pub enum Step<'a> {
    /// The members of this kind start.
    Members(&'a Kind),
    /// This job runs to its end.
    Job(&'a Kind),
}

impl<'a> Step<'a> {
    /// The description of the members or of the job.
    pub fn kind(self) -> &'a Kind {
        let (Self::Members(kind) | Self::Job(kind)) = self;
        kind
    }
}

impl System {
    /// The jobs that are services. The others run on the hosts of members.
    pub fn jobs_with_hosts(&self) -> impl Iterator<Item = &Kind> {
        self.jobs.iter().filter(|job| job.start.lifecycle.is_some())
    }

    /// Whether a member has done its work if it exits with 0. A server of clients or of a URL `ready` never has.
    pub fn can_finish(&self, member: usize) -> bool {
        let kind = self.kind_of(member);
        let is_kept_up = kind.is_restarted()
            && (kind.restart.is_some() || kind.start.policy == Some(RestartPolicy::Always));
        let is_server = kind.ready.is_some() || self.client.to.contains(&member);
        kind.start.lifecycle.is_some()
            && !is_kept_up
            && !is_server
            && kind.exits != ExitPolicy::Forbidden
    }

    /// Whether services depend on a kind or job, but neither they nor clients require it.
    pub fn is_optional(&self, Kind { name, .. }: &Kind) -> bool {
        let starts = || self.kinds.iter().chain(&self.jobs).map(|kind| &kind.start);
        starts().flat_map(Start::awaited).any(|it| it == name)
            && !starts().any(|start| start.requires(name))
            && self.client.to.iter().all(|member| self.kind_of(*member).name != *name)
    }

    /// All steps of the start, each after those that it waits for.
    pub fn steps(&self) -> Vec<Step<'_>> {
        ordered(&self.kinds, &self.jobs).0
    }
}

/// The steps that can be taken, in their order, and those that wait for each other. All that wait for nothing come first,
/// because one of them may be ready only when another one runs.
pub(crate) fn ordered<'a>(kinds: &'a [Kind], jobs: &'a [Kind]) -> (Vec<Step<'a>>, Vec<Step<'a>>) {
    let (providers, programs): (Vec<_>, Vec<_>) =
        kinds.iter().partition(|kind| kind.provider.is_some());
    let all =
        providers.into_iter().chain(programs).map(Step::Members).chain(jobs.iter().map(Step::Job));
    let (mut taken, mut waiting) = (Vec::<Step<'a>>::new(), Vec::from_iter(all));
    loop {
        let is_taken = |name: &SmolStr| taken.iter().any(|step| step.kind().name == *name);
        let is_free = |step: &mut Step<'a>| step.kind().start.awaited().all(is_taken);
        let free = Vec::from_iter(waiting.extract_if(.., is_free));
        if free.is_empty() {
            return (taken, waiting);
        }
        taken.extend(free);
    }
}
