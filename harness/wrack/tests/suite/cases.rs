//! Runs the cases of a `.cases` file. `cases/README.md` describes the format.

mod checks;
mod syntax;

use std::collections::BTreeMap;
use std::error::Error;
use std::fs;
use std::path::{Path, PathBuf};

use serde_json::Value;
use tempfile::TempDir;

use self::syntax::{Step, first_word, loop_body, unquote};
use crate::program::{BLIND, DATA, HEADER, Ran, SHORT, TWO_SERVICES, inside, root, run_in, write};

type Outcome<T = ()> = Result<T, Box<dyn Error>>;

/// Runs the case with this name. `file` is the text at `path`, which is relative to the repository.
pub fn run(path: &str, file: &str, name: &str) {
    let steps = syntax::steps(file);
    let mut sections = steps.chunk_by(|_, next| next.keyword != "case");
    let setup = sections.clone().next().filter(|first| first[0].keyword != "case");
    let setup = setup.unwrap_or_default();
    let own = sections.find(|section| section[0].keyword == "case" && section[0].arguments == name);
    let steps = [setup, own.expect("the file has the case")].concat();
    #[cfg(target_os = "linux")]
    if steps.iter().any(|step| step.keyword == "needs") {
        use crate::systems::needs::{Need, lacks};
        if lacks(&[Need::Namespaces]) {
            return;
        }
    }
    Case::new(path, setup).take_steps(&steps);
}

struct Case<'a> {
    path: &'a str,
    setup: &'a [Step<'a>],
    folder: TempDir,
    /// Where commands run.
    working_folder: String,
    is_ordinary_user: bool,
    variables: BTreeMap<String, String>,
    ran: Option<Ran>,
    /// The text of a file that was read since the last command.
    file: Option<String>,
}

impl<'a> Case<'a> {
    fn new(path: &'a str, setup: &'a [Step<'a>]) -> Self {
        let variables = [
            ("ROOT", root().display().to_string()),
            ("DATA", inside(root(), DATA)),
            ("HEADER", HEADER.into()),
            ("SHORT", SHORT.into()),
            ("TWO_SERVICES", TWO_SERVICES.into()),
            ("BLIND", BLIND.into()),
        ];
        Self {
            path,
            setup,
            folder: tempfile::tempdir().unwrap(),
            working_folder: "${HERE}".into(),
            is_ordinary_user: false,
            variables: variables.map(|(name, text)| (name.to_owned(), text)).into(),
            ran: None,
            file: None,
        }
    }

    fn take_steps(&mut self, mut steps: &[Step<'_>]) {
        while let [step, rest @ ..] = steps {
            steps = rest;
            if step.keyword == "for" {
                let (body, after) = loop_body(rest);
                self.repeat(step, body);
                steps = after;
            } else if let Err(error) = self.take_step(step) {
                let text = format!("{} {}", step.keyword, self.expand(step.arguments));
                panic!("{}:{}: `{text}` failed: {error}", self.path, step.line);
            }
        }
    }

    fn repeat(&mut self, table: &Step<'_>, body: &[Step<'_>]) {
        assert!(!table.block.is_empty(), "{}:{}: the table has no rows", self.path, table.line);
        let names = Vec::from_iter(table.arguments.split(" | ").map(String::from));
        for row in &table.block {
            let cells = Vec::from_iter(row.split(" | ").map(|cell| unquote(cell.trim())));
            assert_eq!(cells.len(), names.len(), "{}: the cells of `{row}`", self.path);
            println!("with {}: {row}", table.arguments);
            self.variables.extend(names.iter().cloned().zip(cells));
            self.take_steps(body);
        }
    }

    fn take_step(&mut self, step: &Step<'_>) -> Outcome {
        let (first, rest) = first_word(step.arguments);
        match step.keyword {
            "case" | "ignore" => {}
            "needs" if first == "namespaces" => {}
            "user" if first == "ordinary" => self.is_ordinary_user = true,
            "text" => {
                self.variables.insert(first.into(), self.content(rest, &step.block));
            }
            "write" => self.write(first, &self.content(rest, &step.block)),
            "append" => self.write(first, &(self.read(first)? + &self.content(rest, &step.block))),
            "edit" => self.edit(first, &step.block)?,
            "copy" => self.copy(first, rest)?,
            "mkdir" => fs::create_dir_all(self.place(first))?,
            "remove" if self.place(first).is_dir() => fs::remove_dir_all(self.place(first))?,
            "remove" => fs::remove_file(self.place(first))?,
            "read" => self.file = Some(self.read(first)?),
            "cd" => self.working_folder = first.into(),
            "restart" => {
                self.folder = tempfile::tempdir()?;
                self.working_folder = "${HERE}".into();
                self.take_steps(self.setup);
            }
            "$" | "retry" if first == "wrack" => {
                let words = shlex::split(&self.expand(rest)).ok_or("a quotation is not closed")?;
                println!("$ wrack {}", self.expand(rest));
                let words = Vec::from_iter(words.iter().map(String::as_str));
                self.ran = Some(self.wrack(&words, step.keyword == "retry"));
                self.file = None;
            }
            _ if self.holds(step)? => {}
            _ => return Err(self.evidence().into()),
        }
        Ok(())
    }

    fn holds(&self, check: &Step<'_>) -> Outcome<bool> {
        let (first, rest) = first_word(check.arguments);
        Ok(match check.keyword {
            "exists" => self.place(first).exists(),
            "missing" => !self.place(first).exists(),
            "exits" => self.ran()?.code == self.expand(first).parse::<i32>()?,
            "json" => checks::json_holds(&self.json(first)?, &self.expand(rest)),
            "length" => {
                let length = self.json(first)?.as_array().ok_or("this is not a list")?.len();
                length == self.expand(rest).parse::<usize>()?
            }
            subject => {
                let text = match subject {
                    "file" => self.file.clone().ok_or("no file was read")?,
                    _ => checks::subject(self.ran()?, subject).ok_or("there is no such step")?,
                };
                checks::text_holds(&text, first, &self.expand(&unquote(rest)))
            }
        })
    }

    /// What a failed check shows.
    fn evidence(&self) -> String {
        let ran = self.ran.as_ref().map(Ran::to_string);
        format!("\n{}", self.file.clone().or(ran).unwrap_or_default())
    }

    fn ran(&self) -> Outcome<&Ran> {
        Ok(self.ran.as_ref().ok_or("no command has run")?)
    }

    fn json(&self, pointer: &str) -> Outcome<Value> {
        let text = match &self.file {
            Some(file) => file,
            None => &self.ran()?.out,
        };
        let json: Value =
            serde_json::from_str(text).map_err(|error| format!("{error}{}", self.evidence()))?;
        Ok(json.pointer(&self.expand(pointer)).cloned().unwrap_or_default())
    }

    fn wrack(&self, words: &[&str], retries: bool) -> Ran {
        let folder = self.place(&self.working_folder);
        #[cfg(target_os = "linux")]
        if self.is_ordinary_user || retries {
            use crate::systems;
            let once = || systems::run(systems::program(&folder, self.is_ordinary_user), words);
            return if retries { systems::time::retry_unknown(once) } else { once() };
        }
        assert!(!self.is_ordinary_user && !retries, "real programs run only on Linux");
        run_in(folder, words)
    }

    fn expand(&self, text: &str) -> String {
        let mut text = text.replace("${HERE}", self.folder.path().to_str().unwrap());
        for (name, value) in &self.variables {
            text = text.replace(&format!("${{{name}}}"), value);
        }
        text
    }

    /// The text on the line of a step, or else its block.
    fn content(&self, text: &str, block: &[&str]) -> String {
        let mut content = self.expand(&unquote(text));
        for line in block.iter().map(|line| self.expand(line)) {
            content += line.strip_suffix('\n').unwrap_or(&line);
            content.push('\n');
        }
        content
    }

    fn place(&self, path: &str) -> PathBuf {
        self.folder.path().join(self.expand(path))
    }

    fn read(&self, path: &str) -> std::io::Result<String> {
        fs::read_to_string(self.place(path))
    }

    fn write(&self, path: &str, text: &str) {
        write(&self.folder, &self.expand(path), text);
    }

    fn copy(&self, source: &str, path: &str) -> Outcome {
        let name = Path::new(source).file_name().and_then(|name| name.to_str());
        let path = if path.is_empty() { name.ok_or("this is not a file")? } else { path };
        let mut folder = root().join(self.path);
        folder.pop();
        self.write(path, &fs::read_to_string(folder.join(self.expand(source)))?);
        Ok(())
    }

    fn edit(&self, path: &str, diff: &[&str]) -> Outcome {
        let mut text = self.read(path)?;
        for change in diff.split(|line| line.is_empty()) {
            let without = |sign: char| {
                let lines = change.iter().filter(|line| !line.starts_with(sign));
                let lines = lines.map(|line| line.get(2..).unwrap_or_default());
                self.expand(&Vec::from_iter(lines).join("\n"))
            };
            let old = without('+');
            let count = text.matches(&old).count();
            if count != 1 {
                return Err(format!("{old:?} occurs {count} times in:\n{text}").into());
            }
            text = text.replace(&old, &without('-'));
        }
        self.write(path, &text);
        Ok(())
    }
}

/// A check that cannot fail would make every case worthless.
#[test]
fn each_check_can_pass_and_fail() {
    let passes = |check: &str| {
        let file = format!(
            "write a.json\n    {{\"list\": [1]}}\ncase one\nedit a.json\n    - 1\n    + 1, 2\n\
             $ wrack --version\nread a.json\n{check}\n"
        );
        std::panic::catch_unwind(|| run("a.cases", &file, "one")).is_ok()
    };
    for (right, wrong) in [
        ("exits 0", "exits 1"),
        ("stdout has wrack", "stderr has wrack"),
        ("output lacks error", "output lacks wrack"),
        ("stderr is \"\"", "stdout is wrack"),
        ("headline starts wrack", "words starts rack"),
        ("file ends \"}\\n\"", "file ends }"),
        ("json /list/1 == 2", "json /list/2 == 2"),
        ("json /list/0 <= 1", "json /list/0 < 1"),
        ("json /list/0 >= 1", "json /absent > 0"),
        ("length /list 2", "length /list 1"),
        ("exists a.json", "missing a.json"),
        ("missing b.json", "mising b.json"),
        ("for code\n    0\nexits ${code}\nend", "for code\n    0\n    1\nexits ${code}\nend"),
        ("edit a.json\n    - list\n    + all", "edit a.json\n    - lost\n    + all"),
    ] {
        assert!(passes(right), "{right}");
        assert!(!passes(wrong), "{wrong}");
    }
}
