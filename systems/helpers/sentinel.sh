#!/bin/sh
# Starts Redis and a Sentinel beside it in the working folder, or waits until the Sentinels know each other.
#
# usage: sentinel.sh start ADDRESS PRIMARY [LINE OF REDIS.CONF]...
#        sentinel.sh await ADDRESS...
set -eu
# With another locale, each grep and sleep below opens thirty files.
export LC_ALL=C
if [ "$1" = await ]; then
    shift
    # They greet each other every two seconds.
    sleep 2
    for member; do
        until redis-cli -h "$member" -p 26379 sentinel ckquorum main | grep -q "OK $#"; do sleep 0.1; done
    done
    exit
fi
address=$2 primary=$3
shift 3

# Both servers record a failover in their files, so a restart keeps them.
is_new=false
if [ ! -e redis.conf ]; then
    is_new=true
    [ "$address" = "$primary" ] || set -- "$@" "replicaof $primary 6379"
    printf '%s\n' "bind $address 127.0.0.1" "protected-mode no" | tee redis.conf >sentinel.conf
    printf '%s\n' "appendonly yes" "repl-diskless-sync-delay 0" "repl-ping-replica-period 1" "repl-timeout 5" "$@" >>redis.conf
    printf '%s\n' "port 26379" "sentinel monitor main $primary 6379 2" "sentinel down-after-milliseconds main 1000" \
        "sentinel failover-timeout main 3000" >>sentinel.conf
fi
(
    # A Sentinel that starts before the replicas finds them only ten seconds later.
    while $is_new && ! redis-cli -h "$primary" info replication | grep -q connected_slaves:2; do sleep 0.1; done
    exec redis-sentinel ./sentinel.conf
) &
exec redis-server ./redis.conf
