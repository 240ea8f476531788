#!/bin/sh
# Starts PostgreSQL in the working folder, with the user `shop`.
set -eu
# Debian keeps the server's programs out of PATH.
for programs in /usr/lib/postgresql/*/bin; do PATH=$programs:$PATH; done
if [ ! -e db ]; then
    initdb -D db -U shop -A trust --no-sync
    echo 'host all all 0.0.0.0/0 trust' >>db/pg_hba.conf
fi
# After a crash, another process can have the number that this file names.
rm -f db/postmaster.pid
exec postgres -D db -c listen_addresses='*' -c unix_socket_directories=
