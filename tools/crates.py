"""Packages every publishable crate, and tests the packages as a user would get them.

usage: python3 tools/crates.py

`cargo package` would verify each crate in a separate build with its own features. This script
unpacks all packages outside the checkout instead, builds them once, and runs the program.
"""

from __future__ import annotations

import json
import subprocess
import sys
import tempfile
import tomllib
from pathlib import Path

ROOT = Path(__file__).resolve().parents[1]
# The size limit of Cargo's default registry.
BYTES_MAX = 10_000_000


def run(folder: Path, *command: str | Path) -> str:
    """Returns the output of a command that must succeed."""
    ran = subprocess.run(command, cwd=folder, stdout=subprocess.PIPE, text=True, check=False)
    require(ran.returncode == 0, f"{' '.join(map(str, command))} failed\n{ran.stdout}")
    return ran.stdout


def require(condition: bool, complaint: str) -> None:
    """Ends the script unless the condition holds."""
    if not condition:
        sys.exit(f"error: {complaint}")


def require_copy(original: str, copy: Path) -> None:
    """Fails unless a package contains this file of the checkout."""
    is_copy = copy.is_file() and copy.read_bytes() == (ROOT / original).read_bytes()
    require(is_copy, f"{copy} is not a copy of {original}: the crate needs a symbolic link to it")


def unpack(archive: Path, folder: Path) -> None:
    """Unpacks a crate, and checks its size, metadata and licences."""
    require(archive.stat().st_size < BYTES_MAX, f"{archive.name} is larger than 10 MB")
    folder.mkdir(parents=True)
    # Packages have fixed timestamps, which would hide changes from the next build.
    run(folder, "tar", "-xmf", archive, "--strip-components=1")
    package = tomllib.loads((folder / "Cargo.toml").read_text(encoding="utf-8"))["package"]
    for key in ("description", "license", "readme", "keywords", "categories"):
        require(bool(package.get(key)), f"{archive.name} has no `{key}` in its manifest")
    for licence in ("LICENSE-APACHE", "LICENSE-MIT"):
        require_copy(licence, folder / licence)


def build(workspace: Path, names: list[str], target: Path) -> Path:
    """Builds the unpacked crates against each other, and returns the program."""
    lines = ["[workspace]", 'resolver = "3"', f"members = {json.dumps(names)}"]
    lines += ["[profile.dev]", "debug = false", "debug-assertions = false", "incremental = false"]
    lines += ["[patch.crates-io]", *(f'{name} = {{ path = "{name}" }}' for name in names)]
    (workspace / "Cargo.toml").write_text("\n".join(lines), encoding="utf-8")
    (workspace / "Cargo.lock").write_bytes((ROOT / "Cargo.lock").read_bytes())
    run(workspace, "cargo", "build", "--quiet", "--all-features", "--target-dir", target)
    return target / "debug/wrack"


def test_program(wrack: Path, version: str, folder: Path) -> None:
    """Uses the built-in files in an empty folder."""
    folder.mkdir()
    print(run(folder, wrack, "run", "raft/leader-isolated"), end="")
    listed = run(folder, wrack, "list", "scenarios")
    for scenario in ROOT.glob("scenarios/*/*.toml"):
        if scenario.parent.name != "gamedays":
            require(scenario.stem in listed, f"the program does not list {scenario}")
    run(folder, wrack, "init", "project")
    manifest = tomllib.loads((folder / "project/Cargo.toml").read_text(encoding="utf-8"))
    dependency = manifest["dependencies"]["wrack"]
    require(dependency.get("version") == version, f"`wrack init` wrote wrack = {dependency}")


def main(scratch: Path) -> None:
    """Runs all checks."""
    metadata = json.loads(run(ROOT, "cargo", "metadata", "--format-version=1", "--no-deps"))
    target = Path(metadata["target_directory"]) / "crates"
    crates = [crate for crate in metadata["packages"] if crate["publish"] != []]
    versions = {crate["name"]: crate["version"] for crate in crates}
    options = ["--quiet", "--locked", "--no-verify", "--allow-dirty", f"--target-dir={target}"]
    run(ROOT, "cargo", "package", *options, *(f"--package={name}" for name in versions))

    workspace = scratch / "crates"
    for name, version in versions.items():
        unpack(target / f"package/{name}-{version}.crate", workspace / name)
    for original in run(ROOT, "git", "ls-files", "scenarios", "systems").splitlines():
        require_copy(original, workspace / "wrack/built-in" / original)
    wrack = build(workspace, list(versions), target)
    test_program(wrack, versions["wrack"], scratch / "empty")
    print(f"packaged and built {len(versions)} crates, which are in {target / 'package'}")


if __name__ == "__main__":
    if sys.argv[1:]:
        sys.exit(__doc__)
    with tempfile.TemporaryDirectory() as temporary:
        main(Path(temporary))
