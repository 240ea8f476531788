//! Reads `service`, which starts a common dependency with settings that lose no acknowledged write.

use super::{container, exclude, kinds, operator};
use crate::fields::Fields;
use crate::form::Form;
use crate::key::Key;
use crate::system::Kind;

pub(crate) const SERVICE: Key = Key::optional(
    "service",
    Form::Choice(&["postgresql", "redis"]),
    "In the place of `command`: one PostgreSQL or Redis server of this machine, on its usual port, \
     which syncs every write and needs no password.",
);

/// Debian keeps the server's programs out of `PATH`. After a crash, another process can have the number in the PID file.
const POSTGRESQL: &str = "sh -ec '\
    PATH=$PATH:$(ls -d /usr/lib/postgresql/*/bin 2>/dev/null | sort -V | tail -n 1); \
    PATH=$(dirname \"$(readlink -f \"$(command -v initdb)\")\"):$PATH; \
    if [ ! -e \"$0/PG_VERSION\" ]; then \
    initdb -D \"$0\" -U postgres -A trust -E UTF8 --no-locale --no-sync; \
    echo host all all all trust >>\"$0/pg_hba.conf\"; fi; \
    rm -f \"$0/postmaster.pid\"; \
    exec postgres -D \"$0\" -p 5432 -c listen_addresses=\"*\" -c unix_socket_directories=' {data}/db";
/// Redis does not start if a power failure has torn the last, unacknowledged write to its log. After a crash, it would also
/// serve a write that is not yet durable. So the log is repaired and synced first. Redis 7 has moved it to a folder.
const REDIS: &str = "sh -ec '\
    for log in \"$0\"/appendonly.aof \"$0\"/appendonlydir/*.incr.aof; do \
    if [ -s \"$log\" ]; then echo y | redis-check-aof --fix \"$log\"; sync \"$log\"; fi; done; \
    exec redis-server --dir \"$0\" --protected-mode no --appendonly yes --appendfsync always' {data}";

/// The kind with the command and the `ready` URL of its ready-made service; `None` if it names none.
pub(super) fn read(fields: &mut Fields, kind: &Kind) -> Option<Kind> {
    let item = fields.get(SERVICE.name)?;
    let others = [
        kinds::COMMAND.name,
        kinds::NODES.name,
        container::IMAGE.name,
        container::BUILD.name,
        operator::JOIN_KEY.name,
    ];
    let why = ("is for members with a command of their own", "this starts one ready-made server");
    exclude(fields, &others, item, why);
    let (command, ready) = match fields.choice(SERVICE).as_deref() {
        Some("postgresql") => (POSTGRESQL, "postgresql://postgres@{address}/postgres"),
        _ => (REDIS, "tcp://{address}:6379"),
    };
    let ready = Some(ready.into());
    Some(Kind { command: command.into(), ready, members: 0..1, container: None, ..kind.clone() })
}
