//! Generates the tables of built-in files: all scenarios, game days and systems, the gate's policy and the symptoms.
//! Also chooses the program's linker options.

use std::fmt::Write as _;
use std::path::{Path, PathBuf};
use std::process::Command;

fn main() {
    shrink_program();
    println!(
        "cargo::rustc-env=WRACK_PROFILE={}",
        std::env::var_os("PROFILE").unwrap_or_default().display()
    );
    // A package contains copies in `built-in`, which Cargo makes from the symbolic links there. Git on Windows checks
    // links out as text files by default, so a checkout uses the originals.
    let is_package =
        Path::new("built-in/scenarios").symlink_metadata().is_ok_and(|found| found.is_dir());
    let [scenarios, systems, policy, symptoms] = if is_package {
        ["built-in/scenarios", "built-in/systems", "built-in/gate.toml", "built-in/symptoms.md"]
    } else {
        ["../../scenarios", "../../systems", "../../ci/gate.toml", "../../docs/guides/symptoms.md"]
    };
    if !Path::new(policy).is_file() {
        println!(
            "cargo::error=Wrack's built-in files are missing: build it in a complete clone, or package it in a \
             clone with symbolic links (git clone -c core.symlinks=true)"
        );
        return;
    }
    println!("cargo::rerun-if-changed={scenarios}");
    println!("cargo::rerun-if-changed={systems}");
    let mut table = format!(
        "/// The text of the gate's policy.\npub const POLICY: &str = {};\n\
         /// Names and texts of scenarios and game days.\nconst SCENARIOS: &[(&str, &str)] = &[\n",
        include(Path::new(policy))
    );
    for family in entries(Path::new(scenarios)).into_iter().filter(|path| path.is_dir()) {
        for file in entries(&family) {
            let parts = (family.file_name(), file.file_stem(), file.extension());
            let (Some(family), Some(event), Some(extension)) = parts else { continue };
            if extension == "toml" {
                let name = format!("{}/{}", family.display(), event.display());
                writeln!(table, "({name:?}, {}),", include(&file)).expect("writing to a string");
            }
        }
    }
    table += "];\n";
    let systems = Path::new(systems);
    let name = |file: &Path| file.file_stem().unwrap_or_default().display().to_string();
    let path = |file: &Path| format!("helpers/{}", file.file_name().unwrap_or_default().display());
    table += "/// Names and texts of the scenarios without a design.\n";
    table += &constant("OF_SYSTEMS", &systems.join("scenarios"), |file| {
        format!("systems/{}", name(file))
    });
    table += "/// Names and texts of systems.\n";
    table += &constant("SYSTEMS", systems, name);
    table += "/// Paths and texts of the files that they use.\n";
    table += &constant("HELPERS", &systems.join("helpers"), path);
    write("built-in.rs", &table);
    write("symptoms.rs", &include(Path::new(symptoms)));
    // `wrack init` needs the tested versions of dependencies, also when the checkout is gone.
    let lock = ["Cargo.lock", "../../Cargo.lock"].into_iter().find(|it| Path::new(it).is_file());
    let lock = lock.map_or("\"\"".into(), |lock| include(Path::new(lock)));
    write("lock.rs", &lock);
    write("is-package.rs", &is_package.to_string());
}

fn write(name: &str, code: &str) {
    let out = std::env::var_os("OUT_DIR").expect("cargo sets OUT_DIR");
    std::fs::write(Path::new(&out).join(name), code).expect("cargo creates OUT_DIR");
}

/// Makes a release build a sixth smaller, by merging identical functions and packing relocations. The first needs lld, and
/// the second glibc 2.36, so each option is tried on an empty program.
fn shrink_program() {
    let variable = |name| std::env::var_os(name).unwrap_or_default();
    // The trial says nothing about another target or another linker.
    let is_default_linker = variable("HOST") == variable("TARGET")
        && variable("RUSTC_LINKER").is_empty()
        && variable("CARGO_ENCODED_RUSTFLAGS").is_empty();
    if !cfg!(target_os = "linux") || variable("PROFILE") != "release" || !is_default_linker {
        return;
    }
    let out = PathBuf::from(variable("OUT_DIR"));
    let source = out.join("empty.rs");
    let program = out.join("empty");
    std::fs::write(&source, "fn main() {}").expect("cargo creates OUT_DIR");
    let succeeds = |command: &mut Command| command.output().is_ok_and(|end| end.status.success());
    for option in ["-Wl,--icf=all", "-Wl,-z,pack-relative-relocs"] {
        let mut compile = Command::new(variable("RUSTC"));
        compile.arg(&source).arg("-o").arg(&program).arg(format!("-Clink-arg={option}"));
        if succeeds(&mut compile) && succeeds(&mut Command::new(&program)) {
            println!("cargo::rustc-link-arg-bins={option}");
        }
    }
}

/// A constant with the names and texts of the files in a folder.
fn constant(constant: &str, folder: &Path, name: impl Fn(&Path) -> String) -> String {
    let files = entries(folder).into_iter().filter(|path| path.is_file());
    let rows = files.map(|file| format!("({:?}, {})", name(&file), include(&file)));
    format!(
        "pub const {constant}: &[(&str, &str)] = &[{}];\n",
        rows.collect::<Vec<_>>().join(",\n")
    )
}

/// The entries of a folder, sorted by name.
fn entries(folder: &Path) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(folder).expect("the scenarios are in the checkout");
    let mut entries: Vec<_> =
        entries.map(|entry| entry.expect("the folder can be read").path()).collect();
    entries.sort();
    entries
}

/// The Rust expression that includes a file. It names the package by a variable, because Cargo reuses the table for
/// another clone with the same target folder.
fn include(file: &Path) -> String {
    format!(
        "include_str!(concat!(env!(\"CARGO_MANIFEST_DIR\"), {:?}))",
        format!("/{}", file.display())
    )
}
