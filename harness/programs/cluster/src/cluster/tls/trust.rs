//! Lets programs trust the authority of the run, beside those that they trust already. Only copies of files are changed.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};
use std::{fs, io};

use wrack_history::SmolStr;
use wrack_isolated_hosts::Shown;
use wrack_scenario::system::Kind;
use wrack_sim::NodeId;
use wrack_virtual_time::Certificate;

use super::bundles::View;
use super::key_store;
use crate::cluster::process::Launch;
use crate::context::SystemContext;

/// The variables that name a file with all trusted authorities.
const OF_BUNDLES: [&str; 5] =
    ["SSL_CERT_FILE", "REQUESTS_CA_BUNDLE", "CURL_CA_BUNDLE", "AWS_CA_BUNDLE", "HTTPLIB2_CA_CERTS"];
/// Those that name a file with further ones.
const OF_EXTRAS: [&str; 2] = ["NODE_EXTRA_CA_CERTS", "WRACK_CA_FILE"];
const JAVA_OPTIONS: &str = "JAVA_TOOL_OPTIONS";
/// Entry scripts can build the bundle of their system again. It then has the files in these folders.
const ANCHORS: [&str; 2] = ["/usr/local/share/ca-certificates", "/etc/pki/ca-trust/source/anchors"];

pub(crate) struct Trust {
    /// The certificate of the authority, and its file. Copies are beside that.
    pem: String,
    file: PathBuf,
    /// By kinds and hosts.
    prepared: Mutex<BTreeMap<(SmolStr, NodeId), Additions>>,
}

/// What a program gets.
struct Additions {
    variables: Vec<(String, String)>,
    files: Vec<Shown>,
}

impl Trust {
    pub fn new(context: &SystemContext) -> Option<Self> {
        let pem = context.authority.as_ref()?.pem();
        Some(Self { pem, file: context.authority_file(), prepared: Mutex::default() })
    }

    pub fn apply(&self, mut launch: Launch, kind: &Kind) -> io::Result<Launch> {
        let mut prepared = self.prepared.lock().unwrap_or_else(PoisonError::into_inner);
        let copies = self.file.with_file_name(prepared.len().to_string());
        let Additions { variables, files } = match prepared.entry((kind.name.clone(), launch.host))
        {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(place) => {
                fs::create_dir_all(&copies)?;
                if !self.file.exists() {
                    fs::write(&self.file, &self.pem)?;
                }
                let variables = self.variables(View(&launch), &copies)?;
                place.insert(Additions { variables, files: self.files(View(&launch), &copies)? })
            }
        };
        launch.environment.extend_from_slice(variables);
        launch.replaced.extend_from_slice(files);
        Ok(launch)
    }

    /// A variable that the program has already names a copy of its file, with the authority added.
    fn variables(&self, view: View<'_>, copies: &Path) -> io::Result<Vec<(String, String)>> {
        let copy = |name: &str, bytes: Vec<u8>| {
            fs::write(copies.join(name), self.extended(bytes)).map(|()| copies.join(name))
        };
        let bundle = match view.system_bundles().next() {
            // Without isolated hosts, no file is replaced.
            Some(path) if view.0.names.is_none() => copy("bundle", fs::read(path)?)?,
            path => path.unwrap_or(self.file.clone()),
        };
        let usual = OF_BUNDLES.map(|name| (name, &bundle)).into_iter();
        let mut variables = vec![(JAVA_OPTIONS.into(), self.java_options(view, copies)?)];
        for (name, usual) in usual.chain(OF_EXTRAS.map(|name| (name, &self.file))) {
            let path = match view.variable(name).or_else(|| view.variable(fallback(name)?)) {
                Some(own) => view.read(own.as_ref()).map_or(Ok(own.into()), |it| copy(name, it))?,
                None => usual.clone(),
            };
            variables.push((name.into(), path.display().to_string()));
        }
        Ok(variables)
    }

    /// The program's own options come last, and so take precedence.
    fn java_options(&self, view: View<'_>, copies: &Path) -> io::Result<String> {
        let trusted = Certificate::all_in(&self.extended(view.key_store().unwrap_or_default()));
        let (store, own) =
            (copies.join("cacerts"), view.variable(JAVA_OPTIONS).unwrap_or_default());
        fs::write(&store, key_store::write(&trusted))?;
        Ok(format!("-Djavax.net.ssl.trustStore={} {own}", store.display()))
    }

    /// Adds the authority to the bundles. Those of an image are not mounted, so that its scripts can replace them.
    fn files(&self, view: View<'_>, copies: &Path) -> io::Result<Vec<Shown>> {
        let mut files = Vec::from_iter(self.file.parent().map(Shown::in_place));
        for at in view.system_bundles().chain(view.python_bundles()) {
            let Some(bytes) = view.read(&at) else { continue };
            let real = view.in_image(&at).unwrap_or_else(|| {
                let real = copies.join(files.len().to_string());
                files.push(Shown { real: real.clone(), at, is_read_only: false });
                real
            });
            fs::write(real, self.extended(bytes))?;
        }
        let anchors =
            ANCHORS.iter().filter_map(|it| view.in_image(&Path::new(it).join("wrack.crt")));
        for anchor in anchors.filter(|file| file.parent().is_some_and(Path::is_dir)) {
            fs::write(anchor, &self.pem)?;
        }
        Ok(files)
    }

    fn extended(&self, mut bundle: Vec<u8>) -> Vec<u8> {
        if !bundle.ends_with(self.pem.as_bytes()) {
            bundle.extend(self.pem.as_bytes());
        }
        bundle
    }
}

/// The variable that a library reads if this one is not set.
fn fallback(name: &str) -> Option<&'static str> {
    match name {
        "AWS_CA_BUNDLE" => Some("REQUESTS_CA_BUNDLE"),
        "REQUESTS_CA_BUNDLE" => Some("CURL_CA_BUNDLE"),
        "CURL_CA_BUNDLE" => Some("SSL_CERT_FILE"),
        _ => None,
    }
}
