//! The files that a compose project consists of, and what was found in them. Only this part of the crate reads files and
//! variables of the user.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::io::{self, Read};
use std::path::{Component, Path, PathBuf};
use std::rc::Rc;

use super::left_out::LeftOut;
use super::node::{Node, Place, Wrong};
use crate::diagnostic::Diagnostics;
use crate::dotenv::{self, Dotenv, Variables};
use crate::parse_error::ParseError;
use crate::secret::Secrets;
use crate::secret::veil::veiled;

/// Files can include each other any number of times, and a path can name a device.
const FILES_MAX: usize = 2_000;
const BYTES_MAX: u64 = 4 << 20;

/// What the values of a file are relative to. All paths begin at `{here}`, unless they are absolute.
#[derive(Clone, Default)]
pub(super) struct Context {
    pub folder: PathBuf,
    /// Those of `.env`.
    pub variables: Rc<Variables>,
}

#[derive(Default)]
struct File {
    path: PathBuf,
    /// Without its secrets.
    text: String,
    context: Context,
    mistakes: Vec<ParseError>,
}

#[derive(Default)]
pub(super) struct Reading {
    here: PathBuf,
    /// Whether services are read although files or variables are missing. They cannot be started then.
    pub bears_absence: bool,
    /// The first stands for the description.
    files: RefCell<Vec<File>>,
    pub left_out: RefCell<LeftOut>,
    pub secrets: RefCell<Secrets>,
    /// The services that need what no member can have.
    pub refused: RefCell<BTreeSet<String>>,
}

impl Reading {
    pub fn new(here: &Path) -> Self {
        Self { here: here.into(), files: vec![File::default()].into(), ..Self::default() }
    }

    pub fn report(&self, Wrong { file, mut mistake }: Wrong) {
        let (mistakes, secrets) =
            (&mut self.files.borrow_mut()[file].mistakes, self.secrets.borrow());
        mistake.title = secrets.mask(&mistake.title);
        // Several services can share an anchor.
        if !mistakes.iter().any(|other| other.span == mistake.span && other.title == mistake.title)
        {
            mistakes.push(*mistake);
        }
    }

    /// The value; or `None`, after reporting its mistake.
    pub fn accept<T>(&self, result: Result<T, Wrong>) -> Option<T> {
        result.map_err(|wrong| self.report(wrong)).ok()
    }

    pub fn is_sound(&self) -> bool {
        let is_borne = |mistake: &ParseError| self.bears_absence && mistake.absence;
        self.files.borrow().iter().flat_map(|file| &file.mistakes).all(is_borne)
    }

    /// The mistakes of the description, and those of the other files.
    pub fn mistakes(&self) -> (Vec<ParseError>, Vec<Diagnostics>) {
        let files = self.files.borrow();
        let mut others = Vec::new();
        for File { path, text, mistakes, .. } in
            files[1..].iter().filter(|it| !it.mistakes.is_empty())
        {
            let path = tidy(&self.on_disk(path)).display().to_string();
            let diagnostics = Diagnostics::new(&path, text, mistakes.clone());
            others.extend((!others.contains(&diagnostics)).then_some(diagnostics));
        }
        (files[0].mistakes.clone(), others)
    }

    /// `compose.yaml:7`, wherever the project is.
    pub fn line_of(&self, place: &Place) -> String {
        let File { path, text, .. } = &self.files.borrow()[place.file];
        let breaks = text.bytes().take(place.span.start).filter(|byte| *byte == b'\n');
        format!("{}:{}", path.display(), breaks.count() + 1)
    }

    pub fn context(&self, place: &Place) -> Context {
        self.files.borrow()[place.file].context.clone()
    }

    /// The path that a text at this place stands for.
    pub fn path(&self, text: &str, place: &Place) -> PathBuf {
        let rest = text.strip_prefix('~').filter(|rest| rest.is_empty() || rest.starts_with('/'));
        let at_home = rest.and_then(|rest| Some(self.variable("HOME", &Variables::new())? + rest));
        let path = tidy(&self.context(place).folder.join(at_home.as_deref().unwrap_or(text)));
        path.strip_prefix(self.absolute(Path::new(""))).map_or(path.clone(), tidy)
    }

    pub fn path_of(&self, node: &Node) -> Result<PathBuf, Wrong> {
        node.word().map(|text| self.path(text, &node.place))
    }

    pub fn on_disk(&self, path: &Path) -> PathBuf {
        self.here.join(path)
    }

    pub fn absolute(&self, path: &Path) -> PathBuf {
        tidy(&std::path::absolute(Path::new(".").join(self.on_disk(path))).unwrap_or_default())
    }

    /// The text of a file that this place names.
    pub fn text(&self, path: &Path, place: &Place) -> Result<String, Wrong> {
        let (path, mut bytes) = (tidy(&self.on_disk(path)), Vec::new());
        let read = std::fs::File::open(&path).and_then(|file| {
            match file.take(BYTES_MAX).read_to_end(&mut bytes)? as u64 {
                BYTES_MAX => Err(io::ErrorKind::FileTooLarge.into()),
                _ => wrack_history::text::decode(&bytes).map_err(io::Error::other),
            }
        });
        read.map_err(|error| {
            let title = format!("cannot read {}: {error}", path.display());
            let wrong = place.wrong(title, "named here");
            if error.kind() == io::ErrorKind::NotFound { wrong.of_absence() } else { wrong }
        })
    }

    /// Reads a compose file. Returns its text and its number.
    pub fn open(
        &self,
        path: &Path,
        place: &Place,
        context: Context,
    ) -> Result<(String, usize), Wrong> {
        if self.files.borrow().len() > FILES_MAX {
            let title = format!("the project reads more than {FILES_MAX} files");
            return Err(place.wrong(title, "one too many"));
        }
        let text = self.text(path, place)?;
        let file = File { path: path.into(), text: veiled(&text), context, ..File::default() };
        Ok((text, self.add(file)))
    }

    /// Adds the variables of a file to those of earlier ones. Its values can name those of the project.
    pub(crate) fn read_variables(
        &self,
        path: &Path,
        place: &Place,
        earlier: &mut Variables,
    ) -> Result<(), Wrong> {
        let (text, project) = (self.text(path, place)?, self.context(place).variables);
        let outer = |name: &str| self.variable(name, &project);
        let mut file =
            Dotenv { variables: std::mem::take(earlier), outer: Some(&outer), unset: Vec::new() };
        let result = file.read(&text);
        self.left_out.borrow_mut().unset.extend(file.unset);
        *earlier = file.variables;
        for (name, value) in &*earlier {
            self.secrets.borrow_mut().hide_variable_of_file(name, value);
        }
        result.map_err(|mistake| {
            let file = self.add(File {
                path: path.into(),
                text: dotenv::veiled(&text),
                ..File::default()
            });
            Wrong { file, mistake: Box::new(mistake) }
        })
    }

    fn add(&self, file: File) -> usize {
        let mut files = self.files.borrow_mut();
        files.push(file);
        files.len() - 1
    }

    /// A variable of the user, or else of the project. `PWD` is that of the project, so that Wrack can run in any folder.
    pub fn variable(&self, name: &str, project: &Variables) -> Option<String> {
        #[expect(
            clippy::disallowed_methods,
            reason = "the specification says so, and the result names them"
        )]
        let of_user = std::env::var(name).ok().filter(|_| name != "PWD");
        self.left_out.borrow_mut().of_user.extend(of_user.as_ref().map(|_| name.to_owned()));
        let value = of_user.or_else(|| project.get(name).cloned())?;
        self.secrets.borrow_mut().hide_variable_of_file(name, &value);
        Some(value)
    }
}

/// The path without `.`, and without the folders that `..` leaves, as Compose has it.
fn tidy(path: &Path) -> PathBuf {
    let mut tidy = PathBuf::new();
    for part in path.components() {
        match part {
            Component::CurDir => {}
            Component::ParentDir if tidy.file_name().is_some() => _ = tidy.pop(),
            part => tidy.push(part),
        }
    }
    if tidy.as_os_str().is_empty() { ".".into() } else { tidy }
}
