//! The text of `wrack --help`: the commands in groups, which clap cannot do.

pub const TEMPLATE: &str = "\
{about-with-newline}
It runs designs on a simulator, and unmodified programs, also those of a compose file,
in virtual time, where a seed repeats its run.

{usage-heading} {usage}

Start:
  new        Create a scenario, or a system file for a service or a compose file
  init       Create a Rust project that tests your own design
  list       List designs, scenarios, systems, faults, guarantees and more
  explain    Explain one of them

Test:
  review     Find the weak points of an architecture, and measure fixes
  run        Run scenarios on a design or on real programs, and write a report
  sweep      Search a design or real programs for unknown bugs, or compare settings
  check      Check a history that another program recorded
  maelstrom  Test nodes that speak Maelstrom's protocol

Understand a failure:
  shrink     Reduce it to the fewest operations and faults
  replay     Repeat it step by step
  keep       Save it as a regression scenario

Work as a team:
  gate       Fail a CI pipeline on new problems
  gameday    Plan, run and document a game day
  play       Play a game day, or break a design by hand, in a browser

Stored results:   report, export, diff, merge, verify-certificate
Editor and shell: schema, completions, man
Test a design:    scoreboard, references, matrix, verify-determinism

Options:
{options}

`help COMMAND` describes a command.";

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use clap::CommandFactory;

    use super::TEMPLATE;
    use crate::cli::Cli;

    #[test]
    fn the_overview_names_each_command_once() {
        let in_line = |line: &'static str| match line.strip_prefix("  ") {
            Some(row) => row.split(' ').take(1).collect(),
            None => line
                .split_once(": ")
                .map_or(Vec::new(), |(_, all)| all.trim().split(", ").collect()),
        };
        let mut named: Vec<&str> = TEMPLATE.lines().flat_map(in_line).collect();
        let cli = Cli::command();
        let mut all: Vec<&str> = cli.get_subcommands().map(|one| one.get_name()).collect();
        named.sort_unstable();
        all.sort_unstable();
        assert_eq!(named, all);
    }

    #[test]
    fn a_flag_takes_the_same_kind_of_value_in_all_commands() {
        let mut kinds = BTreeMap::new();
        let cli = Cli::command();
        let flags = cli.get_subcommands().flat_map(|one| one.get_arguments());
        for flag in flags.filter(|flag| !flag.is_hide_set()) {
            // The output is a file or a folder, and `matrix` takes several engines.
            let Some(long) = flag.get_long().filter(|long| !["out", "engine"].contains(long))
            else {
                continue;
            };
            let kind = (flag.get_action().takes_values(), flag.get_value_names());
            assert_eq!(*kinds.entry(long).or_insert(kind), kind, "--{long}");
        }
    }
}
