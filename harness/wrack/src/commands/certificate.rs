//! `wrack verify-certificate`: checks a certificate against its history.

use std::fs::File;
use std::io::BufReader;

use wrack_history::certificate::Certificate;
use wrack_history::shell;
use wrack_importers::Reading;
use wrack_runner::Catalogue;
use wrack_runner::recorded::{certificate, secrets};

use super::check::{format, initial, read_history};
use crate::cli::VerifyCertificate;
use crate::exit::{Exit, Failure};
use crate::output::print;

/// Reads the certificate and the history, and prints the levels that the certificate proves.
pub fn verify(designs: &Catalogue, options: &VerifyCertificate) -> Result<Exit, Failure> {
    let path = &options.certificate;
    let file = File::open(path).map_err(|error| Failure::file(path.display(), error))?;
    let mut read: Certificate = serde_json::from_reader(BufReader::new(file)).map_err(|error| {
        let (line, column) = (error.line(), error.column());
        Failure::input(format!(
            "{}:{line}:{column}: this is not a certificate: {error}: write one with `{} check \
             --certificate`",
            path.display(),
            shell::program()
        ))
    })?;
    let initial = initial(options.initial.as_deref())?;
    let from = options.from.as_deref().map(format).transpose()?;
    let reading = Reading {
        model: &read.model,
        initial,
        failed_cas: None,
        ignores_nil_reads: options.layout.ignore_null_reads,
        from,
    };
    let imported = read_history(&options.history, &reading, &options.layout)?;
    let name = options.history.display();
    let recording = imported.into();
    secrets::reveal_keys(&mut read.linearizations, &recording);
    match certificate::verify(&read, &recording, designs.own()) {
        Ok(levels) if levels.is_empty() => {
            print(format!("{name}: the certificate contains no orders, so it proves nothing\n"))?;
            Ok(Exit::Unknown)
        }
        Ok(levels) => {
            print(format!("{name}: verified: {}\n", levels.join(", ")))?;
            Ok(Exit::AsExpected)
        }
        Err(reason) => {
            print(format!("{name}: REFUSED: {}\n", secrets::mask_reason(&reason, recording)))?;
            Ok(Exit::NotAsExpected)
        }
    }
}
