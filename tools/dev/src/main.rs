//! Tools for Wrack's maintainers, which the program `wrack` does not contain.

mod generate;
mod synthetic;

use std::error::Error;
use std::io::{self, BufWriter, Write};
use std::process::ExitCode;

use clap::Parser;

/// Tools for Wrack's maintainers
#[derive(Debug, Parser)]
#[command(name = "wrack-dev")]
enum Command {
    /// Print a history with a known verdict, to test or measure a checker
    ///
    /// Clients in a closed loop use atomic objects, so the history is linearizable. With --mutate, one result is
    /// replaced so that no order explains it; the first line of the file names it and the reason. The same arguments
    /// give the same bytes on every machine. For a key-value store, use `register --keys N`.
    GenerateHistory(generate::Options),
    /// Convert a synthetic history of the conformance data, on standard input, for `wrack check`
    ///
    /// The registers of these histories start at 0, so check them with `--initial 0`.
    ConvertSynthetic,
}

fn main() -> ExitCode {
    match run(&Command::parse(), BufWriter::new(io::stdout().lock())) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("error: {error}");
            ExitCode::FAILURE
        }
    }
}

fn run(command: &Command, mut to: impl Write) -> Result<(), Box<dyn Error>> {
    match command {
        Command::GenerateHistory(options) => generate::generate(options, &mut to)?,
        Command::ConvertSynthetic => synthetic::convert(io::stdin().lock(), &mut to)?,
    }
    Ok(to.flush()?)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn output(words: &str) -> Result<Vec<u8>, Box<dyn Error>> {
        let command = Command::try_parse_from(["wrack-dev"].into_iter().chain(words.split(' ')))?;
        let mut printed = Vec::new();
        run(&command, &mut printed)?;
        Ok(printed)
    }

    #[test]
    fn a_generated_history_is_reproducible_and_names_its_mutation() {
        let words = "generate-history queue --operations 200 --seed 3 --mutate";
        let printed = output(words).unwrap();
        assert_eq!(output(words).unwrap(), printed);
        let truth = wrack_history::codec::read(printed.as_slice()).unwrap().truth.unwrap();
        assert_eq!((truth.model.as_str(), truth.linearizable), ("queue", false));
        assert_eq!(truth.mutation.unwrap().kind, "swapped-pair");
    }

    #[test]
    fn an_impossible_history_is_refused() {
        let error = |words| output(words).unwrap_err().to_string();
        assert!(error("generate-history abacus").contains("possible values"));
        assert!(error("generate-history queue --clients 0").contains("at least one client"));
    }

    fn converted(line: &str) -> io::Result<String> {
        let text = format!("{{\"meta\": {{\"linearizable\": true}}}}\n{line}\n");
        let mut records = Vec::new();
        synthetic::convert(text.as_bytes(), &mut records)?;
        Ok(String::from_utf8(records).unwrap())
    }

    #[test]
    fn a_synthetic_line_becomes_a_record() {
        let check = |line, record: &str| assert_eq!(converted(line).unwrap().trim_end(), record);
        check(
            r#"{"p":3,"f":"cas","c":5,"r":9,"s":"fail","a":[5,3]}"#,
            r#"{"argument":[5,3],"call_ms":5,"f":"cas","outcome":"ok","process":3,"result":false,"return_ms":9}"#,
        );
        check(
            r#"{"p":1,"f":"w","c":2,"r":null,"s":"info","k":4,"a":2}"#,
            r#"{"argument":2,"call_ms":2,"f":"w","key":4,"outcome":"info","process":1,"return_ms":null}"#,
        );
        check(
            r#"{"p":5,"f":"has","c":3,"r":4,"s":"ok","k":13,"o":true}"#,
            r#"{"argument":13,"call_ms":3,"f":"has","outcome":"ok","process":5,"result":true,"return_ms":4}"#,
        );
        check(
            r#"{"p":1,"c":1,"r":2,"s":"fail","t":[["a",5,2]]}"#,
            r#"{"call_ms":1,"f":"txn","outcome":"fail","process":1,"return_ms":2,"value":[["a",5,2]]}"#,
        );
    }

    #[test]
    fn an_incomplete_synthetic_line_is_refused() {
        let error = converted(r#"{"f":"r","c":1,"s":"ok"}"#).unwrap_err();
        assert!(error.to_string().contains("missing field `p`"), "{error}");
    }
}
