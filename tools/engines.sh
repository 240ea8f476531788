#!/usr/bin/env bash
# Compares the verdicts of all variants of 13 scenarios on several engines: ENGINES (sim,turmoil), over SEEDS
# seeds (3), run by the binary WRACK (built if not set).
#
# The result must agree with the table in docs/concepts/engines.md, which covers more seeds and all engines. The
# rows must be the same. No cell may have more expected or more unexpected results than the table.
#
# For madsim, WRACK must be built by `cargo mad build`. These commands write the table, which takes long:
#
#   cargo mad build --release --locked
#   WRACK=target/madsim/release/wrack bash tools/engines.sh bless
set -euo pipefail
cd "$(dirname "$0")/.."
if [ "${1:-}" = bless ]; then
    ENGINES=sim,turmoil,madsim SEEDS=${SEEDS:-20}
fi

scenarios=(
    scenarios/single-writer/conflicting-writers.toml
    scenarios/single-writer/owner-crashes-before-fsync.toml
    scenarios/single-writer/lease-expires-in-a-pause.toml
    scenarios/single-writer/projection-misses-events.toml
    scenarios/outbox/relay-down.toml
    scenarios/outbox/relays-scaled-out.toml
    scenarios/outbox/payment-retried.toml
    scenarios/crdt/regions-split.toml
    scenarios/crdt/clocks-disagree.toml
    scenarios/raft/leader-isolated.toml
    scenarios/raft/rolling-crashes.toml
    scenarios/raft/lease-read-under-skew.toml
    scenarios/cache/deploy-serves-stale.toml
)
page=docs/concepts/engines.md
table=$(mktemp)
trap 'rm -f "$table" "$table.new"' EXIT

if [ -z "${WRACK:-}" ]; then
    cargo build --release --locked
    WRACK=target/release/wrack
fi
status=0
"$WRACK" matrix "${scenarios[@]}" --engine "${ENGINES:-sim,turmoil}" --seeds "0..${SEEDS:-3}" \
    --format markdown > "$table" || status=$?
cat "$table"

if [ "${1:-}" = bless ]; then
    awk -v table="$table" '
        /^<!-- end of the matrix -->/ { inside = 0 }
        !inside { print }
        /^<!-- matrix -->/ { inside = 1; print ""; while ((getline line < table) > 0) print line; print "" }
    ' "$page" > "$table.new"
    cp "$table.new" "$page"
    exit "$status"
fi
# The table covers the same seeds and more, so its counts are upper limits.
awk -F ' *[|] *' '
    /^<!--/ { inside = /^<!-- matrix/ }
    FNR == NR && !inside { next }
    /^[|] Scenario/ { for (column = 5; column < NF; column++) engine[column] = $column; next }
    !/^[|] [a-z]/ { next }
    FNR != NR && !((ran = $2 " " $3 " " $4) in rows) { print ran " is missing in the table"; wrong = 1; next }
    {
        row = $2 " " $3 " " $4
        if (FNR == NR) rows[row] = 1; else delete rows[row]
        for (column = 5; column < NF; column++) {
            split($column, count, "( of |:)")
            cell = row " " engine[column]
            if (FNR == NR) { found[cell] = count[1]; missed[cell] = count[2] - count[1]; kept[cell] = $column; continue }
            if (!(cell in kept) || count[1] > found[cell] || count[2] - count[1] > missed[cell]) {
                print cell ": " $column ", but the table has " kept[cell]
                wrong = 1
            }
        }
    }
    END { for (row in rows) { print row " was not run"; wrong = 1 } exit wrong }
' "$page" "$table" || {
    echo "the table in $page does not match; if the change is intended, write it again with the commands at the top of tools/engines.sh"
    exit 1
}
exit "$status"
