#!/usr/bin/env bash
# Tests etcd and the HTTP service of docs/start/service.md for 20 s each, at the same time, on isolated hosts and as
# an ordinary user. Exits 77 if etcd or Python is missing, or if the machine forbids namespaces.
#
# usage: tools/systems.sh WRACK
set -euo pipefail
page=$(dirname "$(readlink -f "$0")")/../docs/start/service.md

{ command -v etcd && command -v python3; } >/dev/null || { echo "install the packages etcd-server and python3" && exit 77; }

folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
cp "$1" "$folder/wrack"
sed -n '/^`cut-off.toml`:$/,/^```$/p' "$page" | sed '1,3d;$d;s/faults = "5s"/faults = "19s"/' >"$folder/cut-off.toml"
as_user=()
if [ "$(id -u)" = 0 ]; then
    chown -R nobody "$folder"
    as_user=(setpriv --reuid=nobody --regid="$(id -g nobody)" --clear-groups env -u SUDO_UID -u SUDO_GID)
fi
cd "$folder"

# Runs the scenario on a system, and checks exit code and first line. On a busy machine the verdict can be unknown, so there
# are two retries, which the summary of ci/test.sh lists.
check() {
    local code attempt
    for attempt in 1 2 3; do
        [ "$attempt" = 1 ] || echo "retried: $1 on isolated hosts: $(cat "$1.out" "$1.err" | head -n 1)"
        code=0
        "${as_user[@]}" ./wrack run ./cut-off.toml --system "$1" --time real --out "out-$1" >"$1.out" 2>"$1.err" || code=$?
        if grep -q "this system refuses namespaces" "$1.err"; then
            tr '\n' ' ' <"$1.err" && echo && exit 77
        fi
        [ "$code" = 2 ] || break
    done
    cat "$1.err" "$1.out"
    [ "$code" = "$2" ] && grep -q "^$3" "$1.out" || { echo "$1: expected exit code $2 and \"$3\"" && exit 1; }
}
"${as_user[@]}" ./wrack new shop --service
check etcd 0 valid &
etcd=$!
failed=0
(check shop.toml 1 "INVALID: " && grep -q "Violates.* linearizable" shop.toml.out) || failed=$((failed == 1 ? 1 : $?))
wait "$etcd" || failed=$((failed == 1 ? 1 : $?))
exit "$failed"
