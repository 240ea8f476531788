#!/bin/bash
# Cuts the power of stores that promise durability, and prints a line for each. All must be valid.
#
# usage: durable.sh WRACK FOLDER SEEDS [SYSTEM...]      SEEDS is a range, such as 0..100
set -u
here=$(dirname "$0") wrack=$1 folder=$2 seeds=$3
shift 3
[ $# -gt 0 ] || set -- sqlite-journal sqlite-wal lmdb lmdb-writemap redis-always etcd postgresql-alone mariadb-binlog
mkdir -p "$folder"
code=0
for name; do
    system=$here/$name.toml
    [ -e "$system" ] || system=$name
    SECONDS=0
    "$wrack" run "$here/power-thrice.toml" --system "$system" --time virtual --seeds "$seeds" --jobs "${JOBS:-1}" \
        --out "$folder/$name" >"$folder/$name.txt" 2>&1 || code=1
    echo "$name, $SECONDS s: $(grep -m 1 -E ' of [0-9,]+ ' "$folder/$name.txt" || head -n 1 "$folder/$name.txt")"
done
exit $code
