#!/bin/sh
# Redis with an append-only file and the default policy of one sync per second.
set -e

# After a power failure, the log can end in zeros, with which Redis does not start.
for log in appendonlydir/*.incr.aof; do
    if [ -s "$log" ]; then echo y | redis-check-aof --fix "$log"; fi
done
# A process that was killed can leave commands that are visible, but not yet durable.
sync
exec redis-server --protected-mode no --save '' --appendonly yes --appendfsync everysec
