//! Writes a history as recorders in Go, Python and JavaScript do, and as spreadsheets save it.

use super::world::{Dice, Function, Operation, SECOND_US, World};

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Language {
    Go,
    Python,
    JavaScript,
    Spreadsheet,
}
use Language::{Go, JavaScript, Python, Spreadsheet};

/// The content of a field.
#[derive(Clone)]
enum Content {
    Nothing,
    Flag(bool),
    Number(String),
    Text(String),
    Object(Vec<(String, Content)>),
}
use Content::{Flag, Nothing, Number, Object, Text};

#[derive(Clone, Copy, PartialEq, Eq)]
enum Time {
    /// A number: the unit in nanoseconds, the suffix of the name, and whether it counts from 1970.
    Whole(u64, &'static str, bool),
    Fraction(u64, &'static str, bool),
    /// The texts between day and hour, and after the seconds, for two clients in different zones.
    Date(char, [(u64, &'static str); 2]),
    TwelveHours,
    Rounded,
}

/// Where the argument and the result stand.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Values {
    Single,
    Apart,
    Nested,
}

/// How a timeout is recorded.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Failure {
    Error,
    Status,
    Flag(&'static str, bool),
    NoReturn,
}

/// The habits of one recorder.
pub struct Recorder {
    pub language: Language,
    /// The value of `--field` that explains a name which Wrack cannot know.
    pub field: Option<String>,
    is_table: bool,
    has_events: bool,
    /// The names of client, function, key, value, argument, result, call, return and error.
    names: [&'static str; 9],
    functions: [&'static str; 3],
    keys: [&'static str; 2],
    client: &'static str,
    prefix: &'static str,
    time: Time,
    values: Values,
    failure: Failure,
    no_error: Content,
    note: Option<(&'static str, &'static str)>,
}

const EPOCH_NS: u64 = 1_801_476_000_000_000_000;
const SECOND: u64 = 1_000_000_000;
const MILLISECOND: u64 = 1_000_000;
const UTC: Time = Time::Date('T', [(0, "Z"); 2]);

fn times(language: Language) -> &'static [Time] {
    use Time::{Date, Fraction, Rounded, TwelveHours, Whole};
    match language {
        Go => &[
            Whole(1, "", false),
            Whole(1, "", true),
            Whole(1_000, "", true),
            Whole(1_000, " us", false),
            Fraction(SECOND, "", false),
            Date('T', [(0, "Z"), (2, "+02:00")]),
            Date(' ', [(0, " +0000 UTC"), (1, " +0100 CET m=+0.000031")]),
        ],
        Python => &[
            Fraction(SECOND, "", true),
            Fraction(SECOND, "", false),
            Fraction(MILLISECOND, "", true),
            Whole(1, " ns", true),
            Date(' ', [(0, ""); 2]),
            Date('T', [(0, "+00:00"), (9, "+09:00")]),
        ],
        JavaScript => &[
            Whole(MILLISECOND, "", true),
            Whole(MILLISECOND, "", false),
            Fraction(MILLISECOND, "", false),
            Fraction(MILLISECOND, " ms", false),
            UTC,
        ],
        Spreadsheet => &[
            Fraction(SECOND, "", false),
            Fraction(SECOND, " s", false),
            Fraction(SECOND, "", true),
            Whole(MILLISECOND, " ms", true),
            Whole(MILLISECOND, "", true),
            Fraction(MILLISECOND, " ms", false),
            TwelveHours,
            TwelveHours,
            UTC,
            UTC,
            Rounded,
        ],
    }
}

impl Recorder {
    pub fn draw(dice: &mut Dice, world: &World) -> Self {
        let language = dice.pick(&[Go, Python, JavaScript, Spreadsheet]);
        let is_table = language == Spreadsheet || dice.one_in(3);
        let mut names = [
            &["process", "client", "client id", "worker", "thread"][..],
            &["f", "op", "operation", "method", "type"],
            &["key", "k", "object"],
            &["value", "val", "v"],
            &["argument", "input", "args"],
            &["result", "output", "response"],
            &["call", "start", "start time", "invoked at"],
            &["return", "end", "end time", "completed at"],
            &["error", "err", "exception"],
        ]
        .map(|names| dice.pick(names));
        let layouts = [Values::Apart, Values::Nested, Values::Single, Values::Single];
        let layouts = &layouts[..if world.model == "counter" { 2 } else { 4 }];
        let values = dice.pick(layouts);
        let values = if is_table && values == Values::Nested { Values::Apart } else { values };
        let has_events = values != Values::Nested && names[1] != "type" && dice.one_in(5);
        let flags = [Failure::Flag("timed out", true), Failure::Flag("success", false)];
        let failures = [Failure::Error, Failure::Error, Failure::Status, Failure::NoReturn];
        let mut failure = dice.pick(&[&failures[..], &flags].concat());
        // A name that Wrack cannot know.
        let (meaning, name) = match dice.below(120) {
            0 | 1 if values == Values::Single => (Some(3), dice.pick(&["data", "wert"])),
            2 | 3 if values == Values::Apart => (Some(5), dice.pick(&["got", "rv"])),
            4 | 5 => (Some(2), dice.pick(&["account", "path"])),
            6 | 7 if !has_events => (Some(8), dice.pick(&["problem", "lost"])),
            _ => (None, ""),
        };
        if let Some(at) = meaning {
            names[at] = name;
            failure = if at == 8 { Failure::Error } else { failure };
        }
        let field = meaning.map(|at| match at {
            2 if values == Values::Nested => format!("key={}.{name}", names[4]),
            _ => format!("{}={name}", ["key", "value", "", "result", "", "", "error"][at - 2]),
        });
        let no_error = match language {
            Go if is_table => Text("<nil>".into()),
            Go => dice.pick(&[None, Some("")]).map_or(Nothing, |text| Text(text.into())),
            _ => dice.pick(&[None, Some(false)]).map_or(Nothing, Flag),
        };
        let notes = [("node", "n1"), ("note", "slow, \"very\"\nslow"), ("latency ms", "3")];
        Self {
            functions: dice.pick(&[
                ["read", "write", "add"],
                ["GET", "PUT", "INCR"],
                ["get", "set", "inc"],
            ]),
            keys: dice.pick(&[["a", "b"], ["007", "7"], ["user:1", "user, 2"], ["1e3", "1000"]]),
            client: dice.pick(&["", "", "web-", "14023456789"]),
            prefix: if world.model == "counter" { "" } else { dice.pick(&["", "", "v", "0"]) },
            time: dice.pick(times(language)),
            note: dice.one_in(2).then(|| dice.pick(&notes)),
            language,
            field,
            is_table,
            has_events,
            names,
            values,
            failure,
            no_error,
        }
    }

    /// The unit of the times, if they are numbers that still have all their digits.
    pub fn unit(&self) -> Option<&'static str> {
        match self.time {
            Time::Whole(unit, ..) | Time::Fraction(unit, ..) => {
                Some(["ns", "us", "ms", "s"][unit.ilog10() as usize / 3])
            }
            _ => None,
        }
    }

    pub fn loses_times(&self) -> bool {
        self.time == Time::Rounded
    }

    pub fn write(&self, world: &World, dice: &mut Dice) -> String {
        let mut records = Vec::new();
        for operation in &world.operations {
            match self.has_events {
                true => records.extend(self.events(operation)),
                false => records.push((operation.return_us, self.whole(operation))),
            }
        }
        // A recorder that writes one client after another is not sorted by time.
        if dice.one_in(2) || self.loses_times() {
            records.sort_by_key(|(us, _)| *us);
        }
        let records: Vec<_> = records.into_iter().map(|(_, record)| record).collect();
        if self.is_table {
            return self.table(&records, dice);
        }
        let lines: Vec<String> = records.into_iter().map(|one| self.json(&Object(one))).collect();
        match dice.below(6) {
            0 => format!("[{}]", lines.join(",\n")),
            1 => format!("{{\"seed\": 4, \"history\": [{}]}}", lines.join(",\n")),
            _ => lines.join("\n"),
        }
    }

    fn name(&self, words: &str) -> String {
        let capital = |word: &str| word[..1].to_uppercase() + &word[1..];
        let words = words.split(' ').enumerate();
        let words = words.map(|(nth, word)| match self.language {
            Python => word.to_owned(),
            JavaScript if nth == 0 => word.to_owned(),
            _ => capital(word),
        });
        words.collect::<Vec<_>>().join(match self.language {
            Python => "_",
            Spreadsheet => " ",
            _ => "",
        })
    }

    fn field(&self, at: usize, content: Content) -> (String, Content) {
        (self.name(self.names[at]), content)
    }

    fn value(&self, value: Option<u64>) -> Content {
        match (value, self.prefix) {
            (Some(value), "") => Number(value.to_string()),
            (Some(value), prefix) => Text(format!("{prefix}{value}")),
            // Go has no nil for strings.
            (None, "v") if self.language == Go => Text(String::new()),
            (None, _) => Nothing,
        }
    }

    /// The client, the function, the key and the note.
    fn common(&self, operation: &Operation) -> Vec<(String, Content)> {
        let client = format!("{}{}", self.client, operation.client);
        let mut fields = vec![
            self.field(0, if self.client == "web-" { Text(client) } else { Number(client) }),
            self.field(1, Text(self.functions[operation.function as usize].into())),
            self.field(2, Text(self.keys[operation.key].into())),
        ];
        fields.extend(self.note.map(|(name, text)| (self.name(name), Text(text.into()))));
        fields
    }

    fn values(&self, argument: Option<u64>, result: Option<u64>) -> Vec<(String, Content)> {
        match self.values {
            Values::Single => vec![self.field(3, self.value(argument.or(result)))],
            _ => vec![self.field(4, self.value(argument)), self.field(5, self.value(result))],
        }
    }

    fn whole(&self, operation: &Operation) -> Vec<(String, Content)> {
        let Operation { argument, result, timed_out, .. } = *operation;
        let mut fields = self.common(operation);
        if self.values == Values::Nested {
            let is_unset = self.language == Go && self.prefix.is_empty();
            let argument = argument.or(is_unset.then_some(0));
            let result = result.or((is_unset && operation.function != Function::Read).then_some(0));
            let mut input: Vec<_> = fields.drain(1..3).collect();
            input.push(self.field(3, self.value(argument)));
            let output = vec![self.field(3, self.value(result))];
            fields.extend([self.field(4, Object(input)), self.field(5, Object(output))]);
        } else {
            fields.extend(self.values(argument, result));
        }
        fields.push(self.time(self.names[6], operation.call_us, operation.client));
        let (name, end) = self.time(self.names[7], operation.return_us, operation.client);
        fields.push((
            name,
            if timed_out && self.failure == Failure::NoReturn { Nothing } else { end },
        ));
        let error = if self.is_table || self.language == Python {
            Text("gone".into())
        } else {
            Object(Vec::new())
        };
        fields.extend(match self.failure {
            Failure::Error => {
                Some(self.field(8, if timed_out { error } else { self.no_error.clone() }))
            }
            Failure::Status => {
                Some((self.name("status"), Text(if timed_out { "timeout" } else { "OK" }.into())))
            }
            Failure::Flag(name, if_timed_out) => {
                Some((self.name(name), Flag(timed_out == if_timed_out)))
            }
            Failure::NoReturn => None,
        });
        fields
    }

    fn events(&self, operation: &Operation) -> [(u64, Vec<(String, Content)>); 2] {
        let event = |kind: &str, us, values| {
            let kind = (self.name("type"), Text(kind.into()));
            let time = self.time("time", us, operation.client);
            (us, [self.common(operation), vec![kind, time], values].concat())
        };
        let end = if operation.timed_out { "info" } else { "ok" };
        [
            event("invoke", operation.call_us, self.values(operation.argument, None)),
            event(end, operation.return_us, self.values(operation.argument, operation.result)),
        ]
    }

    fn time(&self, name: &str, us: u64, client: u64) -> (String, Content) {
        let ns = |is_epoch| us * 1_000 + if is_epoch { EPOCH_NS } else { 0 };
        // The history starts a second before a full hour.
        let seconds = 3_599 + us / SECOND_US;
        let (hours, seconds) = (seconds / 3_600, seconds % 3_600);
        let clock = format!("{:02}:{:02}.{:06}", seconds / 60, seconds % 60, us % SECOND_US);
        let (suffix, content) = match self.time {
            Time::Whole(unit, suffix, is_epoch) => {
                (suffix, Number((ns(is_epoch) / unit).to_string()))
            }
            Time::Fraction(unit, suffix, is_epoch) => {
                let number = ns(is_epoch) as f64 / unit as f64;
                (
                    suffix,
                    Number(if self.language == Python {
                        format!("{number:?}")
                    } else {
                        number.to_string()
                    }),
                )
            }
            Time::Date(mark, zones) => {
                let (offset, zone) = zones[client as usize % 2];
                ("", Text(format!("2027-02-01{mark}{:02}:{clock}{zone}", 9 + hours + offset)))
            }
            Time::TwelveHours => {
                ("", Text(format!("2027/02/01 {}:{clock} PM", [12, 1][hours as usize])))
            }
            Time::Rounded => ("", Number("1.80148E+12".into())),
        };
        (self.name(&format!("{name}{suffix}")), content)
    }

    fn json(&self, content: &Content) -> String {
        match content {
            Nothing => "null".into(),
            Flag(flag) => flag.to_string(),
            Number(number) => number.clone(),
            Text(text) => serde_json::to_string(text).unwrap(),
            Object(fields) => {
                let is_written = |one: &&(String, Content)| {
                    self.language != JavaScript || !matches!(one.1, Nothing)
                };
                let fields = fields.iter().filter(is_written);
                let fields =
                    fields.map(|(name, content)| format!("\"{name}\": {}", self.json(content)));
                format!("{{{}}}", fields.collect::<Vec<_>>().join(", "))
            }
        }
    }

    fn table(&self, records: &[Vec<(String, Content)>], dice: &mut Dice) -> String {
        let delimiter =
            dice.pick(if self.language == Spreadsheet { &[",", ";"] } else { &[",", "\t"] });
        let (quotes_all, prints_nil) = (dice.one_in(4), dice.one_in(2));
        let quoted = |text: String| match quotes_all || text.contains([',', ';', '"', '\n']) {
            true => format!("\"{}\"", text.replace('"', "\"\"")),
            false => text,
        };
        let cell = |content: &Content| match (content, self.language) {
            (Nothing, language) if prints_nil => {
                ["<nil>", "None", "undefined", ""][language as usize].into()
            }
            (Nothing | Object(_), _) => String::new(),
            (Flag(flag), Python | Spreadsheet) => self.name(&flag.to_string()).to_uppercase(),
            (Flag(flag), _) => flag.to_string(),
            (Number(number), _) if delimiter == ";" => number.replace('.', ","),
            (Number(text) | Text(text), _) => text.clone(),
        };
        let header: Vec<_> = records[0].iter().map(|(name, _)| quoted(name.clone())).collect();
        let row = |record: &Vec<(String, Content)>| {
            record
                .iter()
                .map(|(_, content)| quoted(cell(content)))
                .collect::<Vec<_>>()
                .join(delimiter)
        };
        let lines: Vec<_> =
            [header.join(delimiter)].into_iter().chain(records.iter().map(row)).collect();
        match self.language {
            Spreadsheet => format!("\u{feff}{}\r\n", lines.join("\r\n")),
            _ => lines.join("\n") + "\n",
        }
    }
}
