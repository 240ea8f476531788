#!/usr/bin/env bash
# Creates one issue on GitHub for each finding that fails a gate, or for each unexpected finding of a sweep, with the
# commands that replay it. If an open issue has the same title, the new seeds become a comment on it.
#
# usage: ci/issues.sh FILE
# FILE is the gate.json of a gate, or the summary.json of a sweep. Requires jq and gh.
set -euo pipefail
body=$(mktemp)
trap 'rm -f "$body"' EXIT

findings_of_gate() {
    jq '
    def failing($place): .findings[] | select(.level | IN("note", "warning") | not) | {
        title: "wrack: \(.name) in \($place)",
        body: (.text + if .replay then "\n\nSeeds: \(.seeds). Replay: `\(.replay)`" else "" end)
    };
    [failing("the gate"), (.cases[] | failing("\(.scenario) \(.variant)"))]
' "$1"
}

findings_of_sweep() {
    jq --slurpfile plan "$(dirname "$1")/sweep.json" '
    def group: "\(.scenario) \(.variant)";
    # The plan has the command of each group, with its path, system and settings.
    def replay($seed):
        group as $name
        | ($plan[0] | .commands[.groups | map(group) | index($name)]) as $command
        | if $command then "`\($command) --seed \($seed)`" else "seed \($seed)" end;
    def objective: "SLO \(.name): \(.observed // "not measured")"
        + (if .worst_seed then " in the worst seed (\(.worst_seed))" else "" end)
        + ", target \(.objective)" + (if .miss_expected then ", which the scenario expects to be missed." else "." end);
    def unexpected_objectives: [.objectives[]? | select(.standing == "not-as-expected")];
    [.signatures[] | select(.expected | not)] as $anomalies
    | [
        ($anomalies[] | {
            title: "wrack: \(.code) in \(group)",
            body: "\(.code) (\(.shape)) in \(.seeds | length) seeds. Replay: \(replay(.seeds[0]))"
        }),
        (.groups[] | select(.as_expected | not)
            | select(unexpected_objectives != [] or (group | IN($anomalies[] | group) | not)) | {
            title: "wrack: \(group) is not as expected",
            body: ([
                "Seeds: \(.seeds) ran, \(.failures | length) failed, \(.unknown | length) inconclusive.",
                (select(.expected != "valid") | "The expected anomaly \(.expected) occurred in \(.found) of them."),
                (unexpected_objectives[] | objective),
                (.reasons[]?, .missing[]? | "- \(.)"),
                "Replay: \(replay(unexpected_objectives[0].worst_seed // .failures[0] // .unknown[0] // $plan[0].seeds.start))"
            ] | join("\n\n"))
        })
    ]
' "$1"
}

case $1 in
    *gate.json) findings=$(findings_of_gate "$1") ;;
    *) findings=$(findings_of_sweep "$1") ;;
esac
jq --compact-output 'group_by(.title)[] | { title: .[0].title, body: (map(.body) | join("\n\n")) }' <<<"$findings" | while IFS= read -r finding; do
    title=$(jq --raw-output .title <<<"$finding")
    jq --raw-output .body <<<"$finding" >"$body"
    number=$(gh issue list --state open --limit 1000 --json number,title |
        jq --arg title "$title" 'map(select(.title == $title))[0].number // empty')
    if [ -n "$number" ]; then
        gh issue comment "$number" --body-file "$body"
    else
        gh issue create --title "$title" --body-file "$body"
    fi
done
