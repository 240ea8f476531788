//! Opens and parses the files that a scenario takes values from, each of them once.

use std::collections::BTreeMap;
use std::rc::Rc;

use super::document::{self, Node};
use super::{ImportKind, Opened};

/// The files of a folder that can contain Kubernetes objects.
const MANIFESTS: [&str; 3] = [".yaml", ".yml", ".json"];

pub(super) struct Files<'a> {
    open: &'a dyn Fn(&str, ImportKind) -> Result<Opened, String>,
    opened: BTreeMap<String, Rc<Opened>>,
    parsed: BTreeMap<String, Rc<[Node]>>,
}

impl<'a> Files<'a> {
    pub fn new(open: &'a dyn Fn(&str, ImportKind) -> Result<Opened, String>) -> Self {
        Self { open, opened: BTreeMap::new(), parsed: BTreeMap::new() }
    }

    /// Errors: a sentence about the file.
    pub fn with_text<T>(&mut self, file: &str, read: impl FnOnce(&str) -> T) -> Result<T, String> {
        match &*self.opened(file)? {
            Opened::Text(text) => Ok(read(text)),
            Opened::Folder(_) => Err(format!("{file} is a folder")),
        }
    }

    /// Errors: a sentence about the file.
    pub fn documents(&mut self, file: &str) -> Result<Rc<[Node]>, String> {
        if !self.parsed.contains_key(file) {
            let documents = self.with_text(file, |text| document::parse(file, text))?;
            self.parsed.insert(
                file.into(),
                documents.map_err(|reason| format!("{file} {reason}"))?.into(),
            );
        }
        Ok(self.parsed[file].clone())
    }

    /// The documents of these files and folders, each with its file. As in `kubectl apply`, the folders inside are skipped.
    ///
    /// Errors: a sentence about a file.
    pub fn manifests(&mut self, paths: &[String]) -> Result<BTreeMap<String, Rc<[Node]>>, String> {
        let mut files = Vec::new();
        for path in paths {
            match &*self.opened(path)? {
                Opened::Text(_) => files.push(path.clone()),
                Opened::Folder(names) => {
                    let manifests =
                        names.iter().filter(|name| MANIFESTS.iter().any(|end| name.ends_with(end)));
                    files.extend(
                        manifests
                            .map(|name| format!("{}/{name}", path.trim_end_matches(['/', '\\']))),
                    );
                }
            }
        }
        files
            .into_iter()
            .map(|file| self.documents(&file).map(|documents| (file, documents)))
            .collect()
    }

    fn opened(&mut self, file: &str) -> Result<Rc<Opened>, String> {
        if !self.opened.contains_key(file) {
            let opened = (self.open)(file, ImportKind::Values)
                .map_err(|reason| format!("cannot read {reason}"))?;
            self.opened.insert(file.into(), opened.into());
        }
        Ok(self.opened[file].clone())
    }
}
