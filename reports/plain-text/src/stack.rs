//! Words for where in its code a member stood.

use wrack_history::stack::{FaultBacktrace, Frame, MissingFrames, Stack};

use crate::text::{clip, first_few, short_duration};

/// A sentence names this many callers.
const CALLERS_SHOWN: usize = 2;
/// An excerpt has this many frames of the program, and as many of the libraries that it has called.
const EXCERPT_FRAMES: usize = 14;
const NAME_CHARS_MAX: usize = 80;

/// What follows "n1 lost power at 2.104 s": `in wal.(*WAL).sync (wal.go:803), called from
/// wal.(*WAL).Save`, or `3.2 ms after its last send, in …`.
pub fn stood(stood: &FaultBacktrace) -> String {
    let words = words(&stood.stack);
    match stood.passed_ns.zip(stood.place) {
        Some((ns, (_, act))) => {
            format!("{} after its last {}, {words}", short_duration(ns), act.name())
        }
        None => words,
    }
}

/// The same as [`stood`], for a cause. If the functions that it names are all of one package, such as the client of a
/// database, it adds the first caller from another one. If no line is known, it says what the member was doing.
pub fn in_cause(hit: &FaultBacktrace) -> String {
    let own = Vec::from_iter(hit.stack.frames.iter().filter(|frame| frame.is_own));
    let Some(first) = own.iter().find(|frame| !frame.file.is_empty()) else {
        let has_code = own.iter().any(|frame| !frame.code.is_empty());
        return match hit.place.filter(|_| hit.passed_ns.is_none()) {
            Some((_, act)) if has_code => format!("in a {}, {}", act.name(), stood(hit)),
            Some((_, act)) => format!("in a {}", act.name()),
            None => stood(hit),
        };
    };
    let package = first.file.strip_suffix(file_name(&first.file)).unwrap_or_default();
    let outer = own.iter().find(|frame| !frame.file.is_empty() && !frame.file.starts_with(package));
    let named = named_frames(&hit.stack);
    let outer = outer.filter(|frame| named.iter().all(|other| function(other) != function(frame)));
    stood(hit) + &outer.map(|frame| under(frame)).unwrap_or_default()
}

/// `power failure in … (place:1a2b3c4d)`, above the [`lines`] of the stack.
pub fn heading(hit: &FaultBacktrace) -> String {
    let place = hit.place.map(|(id, _)| format!(" (place:{id:08x})")).unwrap_or_default();
    format!("{} {}{place}", hit.hit.name(), stood(hit))
}

/// `in wal.(*WAL).sync (wal.go:803), called from wal.(*WAL).Save`: the innermost functions of the
/// program's own code.
pub fn words(stack: &Stack) -> String {
    let named = named_frames(stack);
    let Some((first, callers)) = named.split_first() else {
        let call = if stack.call.is_empty() { "code" } else { &stack.call };
        return format!("in {call} of {}", name(&stack.program));
    };
    let mut words = format!("in {}", function(first));
    let remark = first.function.is_empty().then(|| "no symbol".into());
    words.extend(source(first, file_name(&first.file)).or(remark).map(|it| format!(" ({it})")));
    for (caller, link) in callers.iter().zip(["called from", "from"]) {
        words += &format!(", {link} {}", function(caller));
    }
    words
}

/// The frames that the [`words`] name: the innermost one that is no wrapper, and its first callers.
fn named_frames(stack: &Stack) -> Vec<&Frame> {
    let mut own = Vec::from_iter(stack.frames.iter().filter(|frame| frame.is_own));
    let wrappers = own.iter().take_while(|frame| is_wrapper(frame)).count();
    own.drain(..wrappers.min(own.len().saturating_sub(1)));
    let Some((first, callers)) = own.split_first() else { return own };
    let has_names = callers.iter().any(|frame| !frame.function.is_empty());
    let callers = callers.iter().filter(|frame| !has_names || !frame.function.is_empty());
    let mut named = Vec::from_iter([first].into_iter().chain(callers).copied());
    named.dedup_by_key(|frame| function(frame));
    named.truncate(1 + CALLERS_SHOWN);
    named
}

/// The [`words`], and the innermost frame that tells the stack from others with the same words:
/// `…, under store.Compact (store.go:12)`.
pub fn words_apart<'a>(stack: &Stack, others: impl Iterator<Item = &'a Stack>) -> String {
    let own = words(stack);
    let shared =
        |other: &Stack| stack.frames.iter().zip(&other.frames).take_while(|(a, b)| a == b).count();
    let twins = others.filter(|other| other.frames != stack.frames && words(other) == own);
    let Some(frame) = twins.map(shared).max().and_then(|depth| stack.frames.get(depth)) else {
        return own;
    };
    own + &under(frame)
}

fn under(frame: &Frame) -> String {
    let source = source(frame, file_name(&frame.file)).map(|source| format!(" ({source})"));
    format!(", under {}{}", function(frame), source.unwrap_or_default())
}

/// A line for each frame, the innermost first, and one for what is missing.
pub fn lines(stack: &Stack) -> Vec<String> {
    let line = |frame: &Frame| {
        let place = source(frame, &frame.file).unwrap_or_else(|| frame.code.to_string());
        match (frame.function.is_empty(), place.is_empty()) {
            (true, true) => "?".into(),
            (true, false) => place,
            (false, true) => frame.function.to_string(),
            (false, false) => format!("{} ({place})", frame.function),
        }
    };
    let lack = stack.missing.as_ref().map(|why| format!("({})", missing_with_remedy(why)));
    stack.frames.iter().map(line).chain(lack).map(|line| printable(&line)).collect()
}

/// The innermost frames of the program's own code, after those with a source that they have called; with short names.
/// A function that calls itself counts once.
pub fn excerpt(stack: &Stack) -> Vec<String> {
    let line = |frame: &Frame| {
        let source = source(frame, file_name(&frame.file)).map(|source| format!(" ({source})"));
        function(frame) + &source.unwrap_or_default()
    };
    let mut frames = Vec::from_iter(&stack.frames);
    frames.dedup_by_key(|frame| (function(frame), frame.file.clone()));
    let called = frames.iter().copied().take_while(|frame| !frame.is_own);
    let called = called.filter(|frame| !frame.file.is_empty()).map(line);
    let own = frames.iter().copied().filter(|frame| frame.is_own).take(EXCERPT_FRAMES).map(line);
    let lack = stack.missing.as_ref().map(|why| format!("({})", missing(why)));
    first_few(called, EXCERPT_FRAMES).into_iter().chain(own).chain(lack).collect()
}

/// Why a stack lacks frames or their names.
pub fn missing(why: &MissingFrames) -> String {
    match why {
        MissingFrames::TooDeep => "the outer frames are left out".into(),
        MissingFrames::GeneratedCode => {
            "the callers are in code that has no file, which Wrack cannot follow".into()
        }
        MissingFrames::UnknownPython => {
            "Wrack reads the frames of CPython 3.8 to 3.14, so these are only those of the interpreter".into()
        }
        MissingFrames::UnknownJvm => "Wrack cannot read the frames of this version of the JVM".into(),
        MissingFrames::NodeWithoutFlags => "for the functions of JavaScript, start node with --perf-basic-prof \
            --interpreted-frames-native-stack --no-turbo-inlining".into(),
        MissingFrames::NodePool => {
            "a thread of the pool does not know which JavaScript has asked for its work".into()
        }
        MissingFrames::NoSymbols { file } => format!("{file} lacks symbols"),
        MissingFrames::NoLines { file } => format!("{file} lacks the lines of its code"),
        MissingFrames::Stored(words) => words.to_string(),
    }
}

/// Like [`missing`], with how to get the debug information that a file lacks.
pub fn missing_with_remedy(why: &MissingFrames) -> String {
    let remedy = match why {
        MissingFrames::NoSymbols { .. } | MissingFrames::NoLines { .. } => {
            ": install its debug package (on Debian, PACKAGE-dbgsym), or build it with -g and do not strip it"
        }
        _ => "",
    };
    missing(why) + remedy
}

/// Whether a function only passes its call on, by its name: `pg_fsync`, `fileutil.Fdatasync`, and
/// the method of Go's `io.Writer`. Its caller says more.
fn is_wrapper(frame: &Frame) -> bool {
    let name = function(frame);
    let syncs = |word: &str| matches!(&*word.to_lowercase(), "fsync" | "fdatasync" | "msync");
    name.ends_with(".Write") || name.split(['_', '.', ':']).any(syncs)
}

fn source(frame: &Frame, file: &str) -> Option<String> {
    let line = if frame.line == 0 { String::new() } else { format!(":{}", frame.line) };
    (!file.is_empty()).then(|| printable(file) + &line)
}

fn file_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}

/// The name of a function without its parameters, and without the path of its package.
pub fn function(frame: &Frame) -> String {
    if frame.function.is_empty() {
        return name(if frame.code.is_empty() { "a function without a name" } else { &frame.code });
    }
    let plain = without_parameters(&frame.function);
    let plain = if plain.contains("::") { &plain } else { file_name(&plain) };
    // Java: `org.apache.zookeeper.ZooKeeper.close`.
    let class = plain.match_indices('.').skip(1).map(|(at, _)| at + 1).find(|at| {
        plain[*at..].starts_with(char::is_uppercase)
            && plain[..*at].chars().all(|it| it.is_ascii_lowercase() || "._0123456789".contains(it))
    });
    name(&plain[class.unwrap_or(0)..])
}

/// Leaves out `<…>`, `[…]` and `(…)` where they follow a name.
fn without_parameters(function: &str) -> String {
    let (mut plain, mut depth) = (String::new(), 0_u32);
    for letter in function.trim_end_matches(" const").chars() {
        let follows_name = plain.ends_with(|last: char| last.is_alphanumeric() || last == '_');
        match letter {
            '<' | '[' | '(' if depth > 0 || follows_name && !plain.ends_with("operator") => {
                depth += 1;
            }
            '>' | ']' | ')' if depth > 0 => depth -= 1,
            _ if depth == 0 => plain.push(letter),
            _ => {}
        }
    }
    plain
}

fn name(text: &str) -> String {
    clip(&printable(text), NAME_CHARS_MAX)
}

/// Programs choose their names, and a terminal obeys control characters.
fn printable(text: &str) -> String {
    text.replace(char::is_control, "\u{fffd}")
}

#[cfg(test)]
mod tests {

    use wrack_history::stack::{Act, Hit};

    use super::*;

    /// Each frame is `function|file|line|code`, after a `*` if it is the program's own.
    fn stack(frames: &[&str]) -> Stack {
        let frame = |text: &&str| {
            let mut parts = text.trim_start_matches('*').split('|');
            let [function, file, line, code] = [(); 4].map(|()| parts.next().unwrap_or_default());
            let (line, is_own) = (line.parse().unwrap_or(0), text.starts_with('*'));
            Frame { function: function.into(), file: file.into(), line, code: code.into(), is_own }
        };
        let frames = frames.iter().map(frame).collect();
        Stack { program: "server".into(), call: "fsync".into(), frames, missing: None }
    }

    #[test]
    fn words_name_the_innermost_functions_of_the_program_itself() {
        let check = |frames: &[&str], expected: &str| assert_eq!(words(&stack(frames)), expected);
        check(
            &[
                "syscall.Syscall|/go/src/syscall/syscall.go|68",
                "*example.org/db/fileutil.Fdatasync|/db/fileutil/sync.go|32",
                "*example.org/db/wal.(*WAL).sync|/db/wal/wal.go|803",
                "*example.org/db/wal.Save[example.org/db/pb.Entry]|/db/wal/wal.go|950",
            ],
            "in wal.(*WAL).sync (wal.go:803), called from wal.Save",
        );
        check(
            &["*db::Log<std::map<int, int> >::flush(char const*) const", "*|||db+0x10", "*main"],
            "in db::Log::flush, called from main",
        );
        check(&["*|||db+0x10", "*|||db+0x20"], "in db+0x10 (no symbol), called from db+0x20");
        check(&["*org.example.db.Log$Writer.commit"], "in Log$Writer.commit");
        check(&["*<db::Log as db::Store>::put", "*a", "*a", "*b", "*c"], {
            "in <db::Log as db::Store>::put, called from a, from b"
        });
        check(&["*do_fsync|a.c|3"], "in do_fsync (a.c:3)");
        check(&["*a\x1b"], "in a\u{fffd}");
        check(&["fsync|||libc.so.6+0x10"], "in fsync of server");
    }

    #[test]
    fn stacks_with_the_same_words_are_told_apart_by_a_caller() {
        let all = ["*x|x.c|1", "*x|x.c|2"].map(|last| stack(&["*a", "*b", "*c", last]));
        let other = stack(&["*z"]);
        let told = |one| words_apart(one, all.iter().chain([&other]));
        assert_eq!(told(&all[1]), "in a, called from b, from c, under x (x.c:2)");
        assert_eq!(told(&other), "in z");
    }

    #[test]
    fn a_cause_looks_past_a_library_and_names_the_act_if_no_line_is_known() {
        let check = |frames: &[&str], expected: &str| {
            let (place, stack) = (Some((1, Act::Sync)), stack(frames));
            let hit = FaultBacktrace { hit: Hit::Crash, place, passed_ns: None, stack };
            assert_eq!(in_cause(&hit), expected);
        };
        check(
            &["*a|/db/a.py|1", "*b|/db/a.py|2", "*c|/db/c/c.py|3", "*job|/app/job.py|4"],
            "in a (a.py:1), called from b, from c, under job (job.py:4)",
        );
        check(&["*a|/db/a.py|1", "*job|/app/job.py|4"], "in a (a.py:1), called from job");
        check(&["*|||db+0x10"], "in a sync, in db+0x10 (no symbol)");
        check(&["*the sync of *.tmp"], "in a sync");
    }

    #[test]
    fn a_stored_stack_says_how_long_ago_the_member_was_there() {
        let stored = FaultBacktrace {
            hit: Hit::PowerFailure,
            place: Some((u32::MAX, Act::Send)),
            passed_ns: Some(3_200_000),
            stack: stack(&["write|||libc.so.6+0x10", "*reply|src/a.c|7|db+0x20"]),
        };
        assert_eq!(stood(&stored), "3.2 ms after its last send, in reply (a.c:7)");
        assert_eq!(lines(&stored.stack), ["write (libc.so.6+0x10)", "reply (src/a.c:7)"]);
    }
}
