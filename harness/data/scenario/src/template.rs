//! The files that `wrack new` writes.

use toml::Value;
use wrack_history::shell;

/// A commented scenario that runs as it is: the leader of `raft` is cut off.
///
/// `name` is the name of the file, such as `raft/leader-isolated`; its last part becomes the title.
pub fn template(name: &str) -> String {
    let commented = BROKEN.lines().map(|line| format!("# {line}\n"));
    filled(name, &commented.collect::<String>())
}

fn filled(name: &str, broken: &str) -> String {
    let title = Value::String(title(name)).to_string();
    shell::named_elsewhere(TEMPLATE).replace("TITLE", &title).replace("BROKEN\n", broken)
}

/// The last part of a name as a title.
fn title(name: &str) -> String {
    let event = name.rsplit(['/', '\\']).next().unwrap_or(name);
    let event = event.strip_suffix(".toml").unwrap_or(event).replace(['-', '_'], " ");
    let event = event.trim();
    let title = if event.is_empty() { "Something happens" } else { event };
    let mut letters = title.chars();
    let first = letters.next().map(char::to_uppercase).into_iter().flatten();
    first.chain(letters).collect()
}

/// A commented playlist that runs as it is. `scenario` is a path relative to it.
pub fn playlist_template(name: &str, scenario: &str) -> String {
    let quoted = |text: &str| Value::String(text.into()).to_string();
    shell::named_elsewhere(PLAYLIST)
        .replace("TITLE", &quoted(&title(name)))
        .replace("SCENARIO", &quoted(scenario))
}

/// The scenario for [`playlist_template`]: [`template`] with its broken variant and two remedies.
pub fn playlist_scenario_template(name: &str) -> String {
    filled(name, BROKEN) + REMEDIES
}

const PLAYLIST: &str = r#"# A game day: several scenarios that a team runs together.
# Play it:        wrack play THIS_FILE                   (serves a page for the team and one for the facilitator)
# Or use offline pages:
# Before the day: wrack gameday brief THIS_FILE          (writes pages for the team and for the facilitator)
# On the day:     wrack gameday run THIS_FILE            (runs everything; writes the dashboards and a report)
# After the day:  wrack gameday postmortem THIS_FILE     (writes a page that the team completes)
# While you edit: wrack gameday run THIS_FILE --watch
# Keys that are commented out are optional. The team reads title, objective, roles and questions: keep answers out of them.

title = TITLE
objective = "What we want to learn: do we notice that users get wrong answers, and how soon?"

[[role]]
name = "facilitator"
task = "Starts each step, keeps the time, ends the day if a stop condition holds."
# person = "Jane Doe"                # or { secret = "Jane Doe" }: never shown

[[role]]
name = "on call"
task = "Reads the dashboard, and finds out what is wrong."

# What must hold before the first fault is injected. The team checks it …
[[check]]
title = "The whole team is on the call"

# … or a scenario does.
[[check]]
title = "The design keeps its promises"
scenario = SCENARIO
seeds = "0..2"

[[step]]
title = "Something happens to the leader"
scenario = SCENARIO
variant = "stale_local_read"
seeds = "0..2"
hidden = true                        # only the facilitator has the answer; else a click reveals it
question = "Some users see values that were overwritten. What would you look at first?"
remedies = ["step-down", "confirm-reads"]   # alternatives of the scenario; the team sees their titles
answer = "A partition cut the leader off. It kept serving reads from its own copy, while a new leader accepted writes."
hints = ["Which node answered the reads that customers complain about?"]

# An action that `wrack play` offers besides restarts, repairs and so on. With `after`, it is the runbook's response.
[[step.action]]
title = "Have the network team check every switch"
kind = "repair"
part = "network"
takes = "15s"
after = "10s"

# What the team should see: anomaly, slo, alert (with within = "30s"), or people.
[[step.signal]]
anomaly = "LIN"

[[step.signal]]
people = "The team names the clients that read overwritten values."

# Conditions that end the day early.
[[stop]]
standing = "not-as-expected"         # or "unknown"; or anomaly = "…", slo = "…", alert = "page"
because = "the team investigates unexpected results first"

[[stop]]
people = "A real incident begins."
"#;

/// A variant that shows its anomaly, because the old leader still serves reads.
const BROKEN: &str = r#"[variants.stale_local_read]
expect = "LIN"
share = "90%"
follows = [{ code = "STALE", because = "the old leader serves reads from its local copy" }]
"#;

const REMEDIES: &str = r#"
# The remedies of the game day. Each changes some settings, or the variant.
[alternatives.step-down]
title = "A leader steps down when it has not heard from a majority"
design.check_quorum = true

[alternatives.confirm-reads]
title = "A leader asks a majority before each read"
variant = "reference"
"#;

const TEMPLATE: &str = r#"# A scenario defines what runs, which faults are injected, and what should hold.
# Run it:        wrack run THIS_FILE --seeds 0..20
# What exists:   wrack list designs|variants|workloads|faults|guarantees
# What it means: wrack explain NAME
# Keys that are commented out show their defaults.

title = TITLE
story = """
What happens, in a few sentences: the leader loses the network for ten seconds, three times, while
clients continue to read and write."""
hypothesis = "The others elect a new leader, and no client reads a value that was overwritten."
# owner = "the person or team responsible for this scenario"
# tier = 1

[design]
name = "raft"                      # parameters of the design follow its name
check_quorum = false               # a leader that is cut off still considers itself leader

# The expected result of each variant: the reference keeps its promises …
[variants.reference]
expect = "valid"

# … and a broken variant must break one, in at least this share of the seeds.
BROKEN

[workload]
name = "register"
clients = 5
keys = 5
rate = "50/s"                      # of all clients together
# pace = "open"                    # or "closed": a think time after each operation
# distribution = "uniform"         # or { zipf = 1.1 }
# mix = { read = 2, write = 1 }    # without a mix, all functions have the same weight

[[fault]]
kind = "partition"
shape = "isolate"
target = { role = "leader" }       # or "n1", { random = "follower" }, { some = "minority" } …
at = "5s"                          # or on = { fact = "role.leader", nth = 2 }
jitter = "500ms"                   # shifts each start at random; starts at round times can hide bugs
clients_with_target = 1            # this client is cut off with the leader and still sends requests to it
for = "10s"
every = "15s"
times = 3

# [network]
# peer_latency = "1ms..5ms"        # or { lognormal = "2ms", sigma = 0.5 }
# client_latency = "1ms..3ms"

# [disk]
# sync_latency = "1ms..4ms"

# [client]
# timeout = "500ms"
# attempts = 3
# backoff = "50ms"

# [phases]
# faults = "50s"                   # then everything is healed,
# quiet = "10s"                    # and liveness and convergence are judged

# Promises and objectives in addition to those of the design.
# [[guarantee]]
# code = "STALE"
# bound = "5s"

# [[slo]]
# metric = "availability"
# at_least = "99%"
"#;

#[cfg(test)]
mod tests {
    use super::template;
    use crate::testing::catalogue;

    fn check(name: &str, title: &str) {
        let scenario = crate::read("new.toml", &template(name), &catalogue());
        assert_eq!(scenario.unwrap_or_else(|wrong| panic!("{wrong}")).title, title);
    }

    #[test]
    fn the_template_is_a_valid_scenario_for_any_name() {
        check("raft/leader-isolated.toml", "Leader isolated");
        check("switch \"A\" \\ fails", "Fails");
        check("a \"quoted\" name", "A \"quoted\" name");
        check("", "Something happens");
    }

    #[test]
    fn the_commented_keys_of_the_template_are_valid() {
        let prose = ["# A ", "# The ", "# Run ", "# What ", "# Keys ", "# …", "# Promises "];
        let uncomment = |line: &str| match line.strip_prefix("# ") {
            Some(code) if !prose.iter().any(|start| line.starts_with(start)) => code.to_owned(),
            _ => line.to_owned(),
        };
        let text = template("all").lines().map(uncomment).collect::<Vec<_>>().join("\n");
        crate::read("new.toml", &text, &catalogue()).unwrap_or_else(|wrong| panic!("{wrong}"));
    }
}
