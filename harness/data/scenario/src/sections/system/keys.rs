//! The keys of `[system]` that the parent module reads, and the whole section.

use super::{kinds, programs, queries, requests, search, test_suite};
use crate::form::{self, Form};
use crate::key::{Key, Table};
use crate::secret::copies;
use crate::system::{Time, reference};
use crate::{processors, secret};

pub(crate) const COMPOSE_FILES: Key =
    Key::required("files", form::TEXTS, "The paths of the files.");
pub(crate) const COMPOSE_PROFILES: Key = Key::optional(
    "profiles",
    form::TEXTS,
    "The active profiles; those of COMPOSE_PROFILES if absent.",
);
pub(crate) const COMPOSE_WITHOUT: Key =
    Key::optional("without", form::TEXTS, "The services that do not run.");
pub(crate) const COMPOSE_ENV_FILE: Key = Key::optional(
    "env_file",
    form::TEXTS,
    "The files with the variables of the project; `.env` if absent.",
);
const COMPOSE_FORM: Form = Form::Named {
    name: "compose",
    doc: "Compose files, from {here}. Later ones override earlier ones.",
    form: &Form::AnyOf(&[
        form::TEXTS,
        Form::Table(&Table::of(&[
            COMPOSE_FILES,
            COMPOSE_PROFILES,
            COMPOSE_WITHOUT,
            COMPOSE_ENV_FILE,
        ])),
    ]),
};

pub(crate) const PROXY_AT: Key = Key::required(
    "at",
    form::PLAIN_WORDS,
    "The address at which Wrack listens, such as `127.0.0.1:9012`.",
);
pub(crate) const PROXY_FROM: Key = Key::optional(
    "from",
    form::PLAIN_WORDS,
    "The member that connects to it; any other member if absent.",
);
pub(crate) const PROXY_TO: Key =
    Key::required("to", form::PLAIN_WORDS, "The member that it reaches.");
pub(crate) const PROXY_TARGET: Key = Key::optional(
    "target",
    form::PLAIN_WORDS,
    "The address to which Wrack forwards; the address of the member `to` if absent.",
);
const PROXY_FORM: Form = Form::Named {
    name: "proxy",
    doc: "A TCP proxy through which members reach another member.",
    form: &Form::Table(&Table::of(&[PROXY_AT, PROXY_FROM, PROXY_TO, PROXY_TARGET])),
};

pub(crate) const INJECT: Key = Key::required(
    "inject",
    form::PLAIN_WORDS,
    "Injects the fault into a member, such as `docker pause {host}`.",
);
pub(crate) const HEAL: Key =
    Key::optional("heal", form::PLAIN_WORDS, "Heals the fault; absent if it has no duration.");
const COMMANDS_FORM: Form = Form::Named {
    name: "commands",
    doc: "The commands that inject and heal a fault.",
    form: &Form::Table(&Table::of(&[INJECT, HEAL])),
};

pub(crate) const ENV: Key =
    Key::required("env", Form::Text, "The name of a variable of Wrack's environment.");
pub(crate) const SECRET: Key = Key::required(secret::KEY, Form::Text, "The text itself.");
const NAMED_SECRET_FORM: Form = Form::Named {
    name: "named_secret",
    doc: "Where a secret comes from.",
    form: &Form::AnyOf(&[Form::Table(&Table::of(&[ENV])), Form::Table(&Table::of(&[SECRET]))]),
};

const TIME_FORM: Form =
    Form::Named { name: "time", doc: "How time passes.", form: &Form::Choice(Time::NAMES) };

pub(crate) const NAME: Key = Key::optional(
    "name",
    form::PLAIN_WORDS,
    "The name of the system; the name of the file if absent.",
);
pub(crate) const TITLE: Key =
    Key::optional("title", form::PLAIN_WORDS, "A description in one line.");
pub(crate) const PACKAGE: Key =
    Key::optional("package", form::PLAIN_WORDS, "The Debian package that contains its programs.");
pub(crate) const EXPECT: Key = Key::optional(
    "expect",
    form::EXPECTED,
    "`valid`, or the code of the anomaly that runs are expected to find.",
);
pub(crate) const COMPOSE: Key = Key::optional(
    "compose",
    COMPOSE_FORM,
    "The compose files whose services belong to the system.",
);
pub(crate) const MEMBERS: Key = Key::optional(
    "members",
    Form::Map(&form::PLAIN_WORDS),
    "Names and addresses of members that already run, instead of `command`.",
);
pub(crate) const PROXIES: Key = Key::optional(
    "proxies",
    Form::List(&PROXY_FORM),
    "TCP proxies between members that already run. An empty list has only those between clients \
     and members.",
);
pub(crate) const FAULTS: Key = Key::optional(
    "faults",
    Form::Map(&COMMANDS_FORM),
    "Faults of your own, by their names; also `partition`, `pause` and `crash` for members that \
     already run.",
);
pub(crate) const SETUP: Key = Key::optional(
    "setup",
    form::PLAIN_WORDS,
    "A command that runs once, on the host of the first member, before clients send operations.",
);
pub(crate) const PROCESSORS: Key = Key::optional(
    "processors",
    processors::FORM,
    "The number of processors that programs see in virtual time; 2 if absent.",
);
pub(crate) const STARTS_WITHIN: Key = Key::optional(
    "starts_within",
    form::DURATION,
    "The longest time that the start may take; 60s if absent, and 3m with `compose`.",
);
pub(crate) const SETTLES_WITHIN: Key = Key::optional(
    "settles_within",
    form::DURATION,
    "The longest time for which final reads wait for acknowledged changes. If absent, 5m in \
     virtual time and 30s in real time, or 10s if the system must be `linearizable`. If it is \
     given, reads before the final ones may lack changes, unless `promises` has that guarantee.",
);
pub(crate) const FORBIDDEN: Key = Key::optional(
    "forbidden",
    Form::List(&form::PLAIN_WORDS),
    "Texts that are an anomaly in a log or in an answer with a status from 500 to 599; `*` stands \
     for every error.",
);
pub(crate) const ACCEPT_UNTESTED: Key = Key::optional(
    "accept_untested",
    Form::List(&form::PLAIN_WORDS),
    "What may stay untested without making a run unknown: `skipped-tests`, `races`, \
     `recovery-under-load`, or a service that the tests do not reach.",
);
pub(crate) const PROMISES: Key = Key::optional(
    "promises",
    Form::List(&form::ANOMALY),
    "The codes of its guarantees; if absent, the default guarantees that clients' observations \
     can decide.",
);
pub(crate) const SECRETS: Key = Key::optional(
    "secrets",
    Form::Map(&NAMED_SECRET_FORM),
    "Secrets, by the names of their placeholders.",
);
pub(crate) const TIME: Key = Key::optional(
    "time",
    TIME_FORM,
    "`virtual` makes runs repeatable. If absent, `virtual` for such programs, and `real` for \
     other systems.",
);
pub(crate) const DATE: Key = Key::optional(
    "date",
    form::PLAIN_WORDS,
    "The wall clock at the start in virtual time, such as `2026-06-01` or `2026-06-01T12:00:00Z`; \
     2025-01-01 if absent.",
);
pub(crate) const HERE: Key = Key::optional(
    "here",
    form::PLAIN_WORDS,
    "The folder that `{here}` stands for; that of this file if absent.",
);
pub(crate) const SECRETS_FROM: Key = Key::optional(
    copies::SECRETS_FROM,
    form::PLAIN_WORDS,
    "In a copy that Wrack has written: the file that has its secrets.",
);
pub(crate) const COPY_OF: Key = Key::optional(
    reference::COPY_OF,
    form::PLAIN_WORDS,
    "In a copy that Wrack has written: the original file.",
);
const TABLE: Table = Table::of(&[
    NAME,
    TITLE,
    PACKAGE,
    EXPECT,
    COMPOSE,
    MEMBERS,
    PROXIES,
    FAULTS,
    SETUP,
    PROCESSORS,
    STARTS_WITHIN,
    SETTLES_WITHIN,
    FORBIDDEN,
    ACCEPT_UNTESTED,
    PROMISES,
    SECRETS,
    TIME,
    DATE,
    HERE,
    SECRETS_FROM,
    COPY_OF,
    kinds::SECTION,
    queries::LEADER,
    queries::INVARIANT,
    requests::SECTION,
    search::SECTION,
    test_suite::SECTION,
])
.including(&[kinds::TABLE, programs::TABLE]);

pub(crate) const SYSTEM_FORM: Form = Form::Named {
    name: "system",
    doc: "A running system that replaces a design.",
    form: &Form::Table(&TABLE),
};
