#!/usr/bin/env bash
# Prints CPU time and peak memory of `wrack check` for each kind of generated history and several sizes, as a Markdown
# table. Usage: tools/benchmarks/sizes.sh WRACK [OPERATIONS...]
# Needs GNU time. `list` and `g-set` stop at 10,000 operations, because each of their reads returns all elements.
set -euo pipefail

wrack=$1
dev=$(dirname "$0")/../dev/Cargo.toml
sizes=("${@:2}")
[ ${#sizes[@]} -gt 0 ] || sizes=(10000 100000 1000000 3000000)
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
history=$folder/history.jsonl

printf '| kind, model |'
printf ' %s |' "${sizes[@]}"
printf '\n|---|'
printf -- '---|%.0s' "${sizes[@]}"
echo
for kind in register cas-register queue stack set counter log mutex rw-register list-append list g-set; do
    printf '| %s |' "$kind"
    keys=1
    case $kind in rw-register | list-append) keys=1000 ;; esac
    for operations in "${sizes[@]}"; do
        case $kind in list | g-set) [ "$operations" -le 10000 ] || { printf ' |'; continue; } ;; esac
        cargo run --quiet --release --manifest-path "$dev" -- \
            generate-history "$kind" --operations "$operations" --keys "$keys" > "$history"
        megabytes=$(($(stat -c %s "$history") / 1000000))
        # The table shows the exit code of a check that is not valid.
        status=0
        command time -o "$folder/time" -f '%U %S %M' "$wrack" check "$history" --model "$kind" > "$folder/out" || status=$?
        read -r seconds kilobytes < <(tail -1 "$folder/time" | awk '{ printf "%.1f %d\n", $1 + $2, $3 }')
        printf ' %s s, %d MB of %d MB%s |' "$seconds" $((kilobytes / 1000)) "$megabytes" \
            "$([ $status = 0 ] || echo ", exit $status")"
    done
    echo
done
