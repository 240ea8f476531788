//! The environment variables that members and tests get from files.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use super::System;
use crate::diagnostic::Diagnostics;
use crate::dotenv::{Dotenv, veiled};

impl System {
    /// The files that `environment` names.
    pub fn files_of_variables(&self) -> Vec<PathBuf> {
        let named = self.kinds.iter().chain(&self.jobs).flat_map(|kind| &kind.start.variables);
        let named = named.chain(self.tests.iter().flat_map(|suite| &suite.variable_files));
        named.map(|path| locate(&self.here(), path)).collect()
    }

    /// Adds the variables of these files, given their texts, to the environments. Those of the description take precedence,
    /// and those of a service come last.
    ///
    /// Errors: the first mistake in a file. It does not show the values there.
    pub fn take_variables(&mut self, texts: &BTreeMap<PathBuf, String>) -> Result<(), Diagnostics> {
        let here = self.here();
        let mut read = |paths: &[String]| {
            let mut files = Dotenv::default();
            for path in paths.iter().map(|path| locate(&here, path)) {
                let text = texts[&path].trim_start_matches('\u{feff}');
                files.read(text).map_err(|mistake| {
                    Diagnostics::new(&path.display().to_string(), &veiled(text), vec![mistake])
                })?;
            }
            for (name, value) in &files.variables {
                self.secrets.hide_variable_of_file(name, value);
            }
            Ok::<_, Diagnostics>(files.variables)
        };
        for kind in self.kinds.iter_mut().chain(&mut self.jobs) {
            let mut variables = std::mem::take(&mut kind.start.inherited);
            variables.append(&mut read(&kind.start.variables)?);
            variables.append(&mut kind.environment);
            kind.environment = variables;
        }
        if let Some(suite) = &mut self.tests {
            let mut variables = read(&suite.variable_files)?;
            variables.append(&mut suite.environment);
            suite.environment = variables;
        }
        Ok(())
    }
}

fn locate(here: &Path, path: &str) -> PathBuf {
    here.join(path.strip_prefix("{here}/").unwrap_or(path))
}
