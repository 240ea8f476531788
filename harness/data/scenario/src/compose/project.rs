//! Makes one tree of the files of a project: with its variables, `extends`, `include`, and later files over earlier ones.

use std::path::{Path, PathBuf};
use std::rc::Rc;

use super::merge::{expand, merge};
use super::node::{Entry, Node, Place, Value, Wrong};
use super::reading::{Context, Reading};
use super::table::Table;
use super::yaml;
use crate::dotenv::Variables;
use crate::interpolation::interpolate;

/// Longer chains of `extends` and `include` lead in a circle.
const DEPTH_MAX: usize = 24;
pub(super) const PROJECT_NAME: &str = "COMPOSE_PROJECT_NAME";

/// The paths of the parts of a project.
#[derive(Clone, Copy)]
pub(super) struct Paths<'a> {
    /// One or more compose files.
    pub files: &'a Node,
    /// The files with variables; `.env` if absent.
    pub variables: Option<&'a Node>,
    /// That of the first file if absent.
    pub folder: Option<&'a Node>,
}

#[derive(Clone, Copy)]
pub(super) struct Loader<'a> {
    pub reading: &'a Reading,
    pub depth: usize,
}

impl Loader<'_> {
    /// Errors: the first mistake after which nothing more can be read. Others are reported.
    pub fn project(self, paths: Paths<'_>) -> Result<Node, Wrong> {
        let first = paths.files.items().first().ok_or_else(|| paths.files.mismatch("a path"))?;
        let folder = match paths.folder {
            Some(folder) => self.reading.path_of(folder)?,
            None => parent(&self.reading.path_of(first)?),
        };
        let context = Context { variables: Rc::new(self.variables(paths, &folder)?), folder };
        let mut project = first.with(Value::Null);
        for file in paths.files.items() {
            for mut document in self.documents(file, &context)? {
                let included = self.include_all(&mut project, document.remove("include"))?;
                self.extend_all(&mut document, included)?;
                merge(&mut project, document);
            }
        }
        Ok(project)
    }

    /// The variables of a project. Those of one that includes it take precedence.
    fn variables(self, paths: Paths<'_>, folder: &Path) -> Result<Variables, Wrong> {
        let (reading, place) = (self.reading, &paths.files.place);
        let absolute = reading.absolute(folder);
        let name = absolute.file_name().unwrap_or_default().to_string_lossy().to_lowercase();
        let own = [("PWD", absolute.display().to_string()), (PROJECT_NAME, name)];
        let mut variables = Variables::from(own.map(|(name, value)| (name.into(), value)));
        let usual = folder.join(".env");
        if paths.variables.is_none() && reading.on_disk(&usual).is_file() {
            reading.read_variables(&usual, place, &mut variables)?;
        }
        for file in paths.variables.iter().flat_map(|files| files.items()) {
            reading.read_variables(&reading.path_of(file)?, &file.place, &mut variables)?;
        }
        variables.extend(Variables::clone(&reading.context(place).variables));
        Ok(variables)
    }

    /// The documents of a file, without variables and in their long forms.
    fn documents(self, path: &Node, context: &Context) -> Result<Vec<Node>, Wrong> {
        let (text, file) =
            self.reading.open(&self.reading.path_of(path)?, &path.place, context.clone())?;
        let mut documents = yaml::parse(&text, file)?;
        documents.retain(|document| !document.is_null());
        if documents.is_empty() {
            documents.push(Node {
                place: Place { file, span: 0..0 },
                ..path.with(Value::Map(Vec::new()))
            });
        }
        for document in &mut documents {
            document.all_entries()?;
            let mut variables = Variables::clone(&context.variables);
            let name = document.get("name").and_then(|name| name.text().ok());
            variables.extend(
                name.filter(|it| !it.contains('$')).map(|it| (PROJECT_NAME.into(), it.into())),
            );
            let used =
                document.entries_mut().iter_mut().filter(|entry| !entry.key.starts_with("x-"));
            used.for_each(|entry| self.interpolate(&mut entry.node, &variables));
            let services = document.get_mut("services").into_iter().flat_map(Node::entries_mut);
            services.for_each(|service| expand(&mut service.node));
        }
        Ok(documents)
    }

    fn interpolate(self, node: &mut Node, variables: &Variables) {
        let (reading, place) = (self.reading, &node.place);
        match &mut node.value {
            Value::Null => {}
            Value::List(items) => {
                items.iter_mut().for_each(|item| self.interpolate(item, variables))
            }
            Value::Map(entries) => {
                entries.iter_mut().for_each(|entry| self.interpolate(&mut entry.node, variables));
            }
            Value::Text(text) => match interpolate(text, &|name| reading.variable(name, variables))
            {
                Ok(result) if result.is_open => {
                    reading.report(
                        place.wrong("a `${` has no `}`", "close it, or write `$$` for a dollar"),
                    );
                }
                Ok(result) => {
                    if let Err(why) = result.require_demanded() {
                        reading.report(place.wrong(why.title, why.label).of_absence());
                    }
                    reading.left_out.borrow_mut().unset.extend(result.unset);
                    *text = result.text;
                }
                Err(why) => reading.report(place.wrong(why.title, why.label)),
            },
        }
    }

    /// Resolves `extends`. A service can extend any service that its document defines or includes.
    fn extend_all(self, document: &mut Node, included: Node) -> Result<(), Wrong> {
        let mut visible = included;
        merge(&mut visible, document.clone());
        for service in document.get_mut("services").into_iter().flat_map(Node::entries_mut) {
            service.node = self.extended(service.node.clone(), &visible)?;
        }
        Ok(())
    }

    /// A service of this document, over the one that it extends.
    fn extended(self, mut service: Node, document: &Node) -> Result<Node, Wrong> {
        let Some(extends) = service.remove("extends") else { return Ok(service) };
        let (inner, mut table) =
            (self.deeper("extends", &extends)?, Table::of(self.reading, &extends, "extends"));
        let (name, file) = (table.need("service")?, table.get("file"));
        table.finish();
        let other = match file {
            Some(file) => {
                let folder = parent(&self.reading.path_of(file)?);
                self.documents(file, &Context { folder, ..self.reading.context(&file.place) })?
                    .pop()
            }
            None => None,
        };
        let document = other.as_ref().unwrap_or(document);
        let mut base = inner.extended(
            document.declared("services", name.word()?, &name.place)?.clone(),
            document,
        )?;
        merge(&mut base, service);
        Ok(base)
    }

    /// Adds the included files to the project, and returns what they define.
    fn include_all(self, project: &mut Node, includes: Option<Node>) -> Result<Node, Wrong> {
        let mut all = project.with(Value::Null);
        for include in includes.iter().flat_map(Node::items) {
            let mut paths = Paths { files: include, variables: None, folder: None };
            if include.is_map() {
                let mut table = Table::of(self.reading, include, "include");
                let (variables, folder) = (table.get("env_file"), table.get("project_directory"));
                paths = Paths { files: table.need("path")?, variables, folder };
                table.finish();
            }
            let included = self.deeper("include", include)?.project(paths)?;
            self.require_new(&included, project)?;
            merge(&mut all, included.clone());
            merge(project, included);
        }
        Ok(all)
    }

    /// Errors: a service has the name of another one. Two files may include the same third one.
    fn require_new(self, included: &Node, project: &Node) -> Result<(), Wrong> {
        for Entry { key, place, .. } in included.section("services") {
            let other = project.section("services").into_iter().find(|other| other.key == *key);
            let line = other.map(|other| self.reading.line_of(&other.place));
            if let Some(line) = line.filter(|line| *line != self.reading.line_of(place)) {
                return Err(
                    place.wrong(format!("{line} has a service `{key}`, too"), "rename one of them")
                );
            }
        }
        Ok(())
    }

    fn deeper(self, key: &str, node: &Node) -> Result<Self, Wrong> {
        match self.depth < DEPTH_MAX {
            true => Ok(Self { depth: self.depth + 1, ..self }),
            false => {
                Err(node.place.wrong(format!("`{key}` leads in a circle"), "remove one of them"))
            }
        }
    }
}

fn parent(path: &Path) -> PathBuf {
    path.parent().unwrap_or(path).to_owned()
}
