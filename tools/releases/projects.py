"""Builds and tests the projects of releases against today's libraries, after their upgrade steps.

usage: tools/releases/projects.py newest|all CARGO_OPTION...

The projects are the examples, and the one that `wrack init` wrote. This script calls rustc itself:
for a project outside the workspace, cargo would build Wrack a second time.
"""

from __future__ import annotations

import filecmp
import os
import re
import subprocess
import sys
import tempfile
import tomllib
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from built import CANNOT_RUN, RELEASES, ROOT, Library, libraries

EXAMPLES = "harness/examples"
TEMPLATES = "harness/wrack/src/commands/init"
# The folders to which `wrack init` writes its templates. Other TOML files are scenarios.
PLACES = {
    "Cargo.toml": ".",
    "config.toml": ".cargo",
    "holds.rs": "tests",
    "lib.rs": "src",
    "main.rs": "src",
}
# The upgrade steps of the changelog that affect the examples: the old and the new code.
UPGRADES = {
    "use wrack::net::": "use wrack_io::net::",
    "wrack-clock.workspace = true\n": "",
    "    wrack_clock::install(wrack::host_clock);\n": "",
    '"invalid  no-lost-writes"': '"INVALID  no-lost-writes"',
    """\
    assert!(
        one.picture.logs.iter().any(|line| line.text.contains("the backup has missed a write"))
    );
""": """\
    let mut logs = one.picture.logs.iter().filter_map(|line| line.output());
    assert!(logs.any(|line| line.contains("the backup has missed a write")));
""",
}


class Broken(Exception):
    """A project does not build, or does not behave as it did."""


def run(command: list[str], folder: Path, environment: dict[str, str]) -> str:
    """The output of a command that must succeed."""
    ran = subprocess.run(
        command,
        cwd=folder,
        env=os.environ | environment,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        check=False,
    )
    if ran.returncode != 0:
        raise Broken(ran.stdout)
    return ran.stdout


@dataclass
class Project:
    """A package with a library, a program and tests."""

    folder: Path
    # Between them, these depend on all that the projects depend on.
    today: list[Library]

    def __post_init__(self) -> None:
        self.manifest = tomllib.loads((self.folder / "Cargo.toml").read_text(encoding="utf-8"))
        self.name = self.manifest["package"]["name"]
        self.crate = self.name.replace("-", "_")
        self.program = self.folder / self.name
        self.passed: list[str] = []

    def test(self, feature: str = "") -> None:
        """Builds all targets with this feature, and runs the tests that have not passed yet."""
        options = ["--cfg", f'feature="{feature}"'] if feature else []
        self.compile("src/lib.rs", [*options, "--crate-type=lib", "--crate-name", self.crate])
        options += ["--extern", f"{self.crate}=lib{self.crate}.rlib"]
        self.compile("src/main.rs", [*options, "-o", str(self.program)])
        for example in sorted(self.folder.glob("examples/*.rs")):
            self.compile(str(example), [*options, "--emit=metadata"])
        for test in sorted(self.folder.glob("tests/*.rs")):
            self.compile(str(test), [*options, "--test"])
            skipped = [f"--skip={name}" for name in self.passed]
            output = run([f"./{test.stem}", "--exact", *skipped], self.folder, {})
            self.passed += re.findall(r"^test (.+) \.\.\. ok$", output, re.MULTILINE)
        if not self.passed:
            raise Broken("no test ran")

    def compile(self, source: str, options: list[str]) -> None:
        """Runs rustc with the dependencies that the manifest names."""
        named = self.manifest["dependencies"] | self.manifest.get("dev-dependencies", {})
        built = dict(one.split("=", 1) for crate in self.today for one in crate.values("--extern"))
        crates = [name.replace("-", "_") for name in named]
        externs = [f"--extern={crate}={built[crate]}" for crate in crates]
        folders = [word for crate in self.today for word in crate.options("-L")]
        # Each library has a folder of its own, and cargo only lists those of indirect dependencies.
        folders += [f"-Ldependency={Path(built[crate]).parent}" for crate in crates]
        command = ["rustc", "--edition=2024", source, *options, *externs, *folders]
        run(command, self.folder, {f"CARGO_BIN_EXE_{self.name}": str(self.program)})


def test_example(folder: Path, today: list[Library]) -> str:
    """Tests an example without features, and with each one."""
    example = Project(folder, today)
    for feature in ["", *example.manifest.get("features", {})]:
        example.test(feature)
    return f"{len(example.passed)} tests passed"


def test_new_project(templates: Path, today: list[Library]) -> str:
    """The project of `wrack init`: its test finds the planted bug, and passes with the fix."""
    for template in list(templates.glob("*.in")):
        is_scenario = template.stem.endswith(".toml") and template.stem not in PLACES
        folder = templates / ("scenarios" if is_scenario else PLACES.get(template.stem, "."))
        folder.mkdir(exist_ok=True)
        text = template.read_text(encoding="utf-8").replace("wrack = WRACK", "wrack = {}")
        (folder / template.stem).write_text(text, encoding="utf-8")
    project = Project(templates, today)
    try:
        project.test()
    except Broken as failure:
        if "seeds are not as expected" not in str(failure):
            raise
    else:
        raise Broken("the test does not find the planted bug")
    fix(templates)
    project.test()
    run([str(project.program), "run", "scenarios"], templates, {})
    return "its test finds the planted bug, and passes with the fix"


def fix(project: Path) -> None:
    """Does what the README says: replaces the end of the design, or restores a line in it."""
    source = project / "src/lib.rs"
    text = source.read_text(encoding="utf-8")
    readme = (project / "README.md").read_text(encoding="utf-8")
    if block := re.search(r"```rust\n(.*?)```", readme, re.DOTALL):
        text = text.partition("    // The bug")[0] + block[1] + "}\n"
    source.write_text(text.replace("// if cx.sync()", "if cx.sync()"), encoding="utf-8")


def upgrade(examples: Path) -> None:
    """Applies the upgrade steps to the code and the manifests of these examples."""
    for file in [*examples.rglob("*.rs"), *examples.glob("*/Cargo.toml")]:
        text = file.read_text(encoding="utf-8")
        for old, new in UPGRADES.items():
            text = text.replace(old, new)
        file.write_text(text, encoding="utf-8")


def is_identical(project: Path, today: Path) -> bool:
    """Whether today's project has the same content in each file of the released project."""
    files = [path.relative_to(project) for path in project.rglob("*") if path.is_file()]
    _, different, missing = filecmp.cmpfiles(project, today, files, shallow=False)
    return not different and not missing


def git(*words: str) -> subprocess.CompletedProcess[bytes]:
    """Runs git in the repository."""
    return subprocess.run(["git", *words], cwd=ROOT, capture_output=True, check=False)


def checks(release: str, scratch: Path, today: list[Library]) -> Iterator[Callable[[], bool]]:
    """Unpacks the projects of a release. Each check prints what became of one of them."""
    folder = scratch / release
    folder.mkdir()
    archive = git("archive", release, EXAMPLES, TEMPLATES).stdout
    subprocess.run(["tar", "-x"], input=archive, cwd=folder, check=True)
    upgrade(folder / EXAMPLES)

    def check(path: Path, test: Callable[[Path, list[Library]], str]) -> bool:
        name = f"{release} {path.name}"
        if is_identical(path, ROOT / path.relative_to(folder)):
            print(f"{name}: identical with today's, which the other steps test", flush=True)
            return True
        try:
            print(f"{name}: {test(path, today)}", flush=True)
        except Broken as failure:
            print(f"{name} is BROKEN:\n{failure}", flush=True)
            return False
        return True

    for manifest in sorted((folder / EXAMPLES).glob("*/Cargo.toml")):
        yield partial(check, manifest.parent, test_example)
    yield partial(check, folder / TEMPLATES, test_new_project)


def main(releases: list[str], cargo_options: list[str]) -> int:
    """Tests the projects of these releases, and returns the exit code."""
    if git("rev-parse", *(f"{release}^{{commit}}" for release in releases)).returncode != 0:
        print("the commits of the releases are missing: use a clone with the whole history")
        return CANNOT_RUN
    built = libraries(cargo_options)
    today = [built["kv_service"], built["wrack"]]
    with tempfile.TemporaryDirectory() as scratch, ThreadPoolExecutor(os.cpu_count()) as pool:
        started = [pool.submit(one) for of in releases for one in checks(of, Path(scratch), today)]
        return 0 if all([check.result() for check in started]) else 1


if __name__ == "__main__":
    if sys.argv[1:2] not in (["newest"], ["all"]):
        sys.exit(__doc__)
    sys.exit(main(RELEASES if sys.argv[1] == "all" else RELEASES[-1:], sys.argv[2:]))
