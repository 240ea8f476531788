"""Unpacks Debian packages, and the dependencies that this machine lacks, into a folder.

usage: tools/unpack.py FOLDER PACKAGE...

It needs no root, runs no script of a package, and changes nothing else. FOLDER stands
for both / and /usr, and can be moved. tools/environment.sh sets the variables for its programs.
"""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

MODULES = "lib/python3/dist-packages"
# Debian's own scripts for these modules look for them only in /usr.
LAUNCHERS = {"django": "django-admin", "gunicorn": "gunicorn", "pip": "pip3"}
LAUNCHER = """#!/usr/bin/python3
import os, runpy, sys
sys.path[0] = os.path.join(os.path.dirname(sys.path[0]), "{modules}")
runpy.run_module("{module}", run_name="__main__")
"""


def apt(work: Path, *words: str) -> str:
    """Runs apt-get with the sources of this machine, and with lists and downloads in `work`."""
    command = ["apt-get", "--quiet", "--yes", "--config-file", str(work / "apt.conf"), *words]
    return subprocess.check_output(command, cwd=work, env={**os.environ, "LC_ALL": "C"}, text=True)


def fetch_lists(work: Path) -> None:
    (work / "lists/partial").mkdir(parents=True)
    # The hooks of the machine write to its own folders.
    hooks = ["Pre-Invoke", "Post-Invoke", "Post-Invoke-Success", "Post-Invoke-Stats"]
    (work / "apt.conf").write_text(
        f'Dir::State::Lists "{work}/lists"; Dir::Cache "{work}"; Dir::Log "{work}";\n'
        'Dir::Cache::pkgcache "cache.bin"; Acquire::Languages "none"; Acquire::Retries "1";\n'
        + "".join(f"#clear APT::Update::{hook};\n" for hook in hooks)
    )
    apt(work, "update")


def needed(work: Path, package: str) -> set[str]:
    """What an installation would add. A newer version of a library could break other programs."""
    try:
        plan = apt(work, "install", "--simulate", "--no-install-recommends", package)
    except subprocess.CalledProcessError:
        return set()
    return set(re.findall(r"^Inst (\S+) \(", plan, re.MULTILINE))


def extract(archive: Path, folder: Path) -> None:
    files = subprocess.check_output(["dpkg-deb", "--fsys-tarfile", archive])
    options = ["--no-same-owner", "--no-same-permissions", r"--transform=s,^\./usr/,./,S"]
    subprocess.run(["tar", "-x", *options], input=files, cwd=folder, check=True)


def link(path: Path, target: Path) -> None:
    path.unlink(missing_ok=True)
    path.symlink_to(os.path.relpath(target, path.parent))


def relocate(path: Path, folder: Path) -> None:
    """Points a link at the unpacked file, or else at that of the machine."""
    installed = "/usr" / path.parent.relative_to(folder)
    target = os.path.normpath(installed / os.readlink(path))
    unpacked = folder / target.removeprefix("/usr").lstrip("/")
    if unpacked != path and os.path.lexists(unpacked):
        link(path, unpacked)
    else:
        path.unlink()
        path.symlink_to(target)


def configure(folder: Path) -> None:
    """Does those parts of an installation that the tests need."""
    for path in [path for path in folder.rglob("*") if path.is_symlink()]:
        relocate(path, folder)
    (folder / "bin").mkdir(exist_ok=True)
    # As a dependency, Debian's Python would hide the user's.
    for python in list(folder.glob("bin/python*")):
        python.unlink()
    # A JDK works only in the folder of its runtime.
    javas = [one for java in folder.glob("lib/jvm/*/bin/java") for one in java.parent.iterdir()]
    for program in [*folder.glob("lib/postgresql/*/bin/*"), *javas]:
        link(folder / "bin" / program.name, program.resolve())
    for module, name in LAUNCHERS.items():
        if any((root / MODULES / module).exists() for root in (folder, Path("/usr"))):
            (folder / "bin" / name).unlink(missing_ok=True)
            (folder / "bin" / name).write_text(LAUNCHER.format(modules=MODULES, module=module))
            (folder / "bin" / name).chmod(0o755)
    # Members write no bytecode, and would compile Django at each start.
    if (folder / MODULES).exists() and Path("/usr/bin/python3").exists():
        unused = "/(pip|setuptools|pkg_resources)/"
        words = ["/usr/bin/python3", "-m", "compileall", "-qq", "-x", unused, MODULES]
        subprocess.run(words, cwd=folder, check=False)


def unpack(folder: Path, packages: list[str]) -> None:
    """Keeps the old folder until the new one is complete."""
    work = folder.with_name(folder.name + ".partial")
    shutil.rmtree(work, ignore_errors=True)
    try:
        fetch_lists(work)
        names = {name for package in packages for name in needed(work, package)}
        if not names:
            sys.exit("apt offers none of these packages")
        apt(work, "download", *sorted(names))
        root = work / "root"
        root.mkdir()
        for archive in sorted(work.glob("*.deb")):
            extract(archive, root)
        configure(root)
        (root / "packages").write_text("\n".join(packages) + "\n")
        shutil.rmtree(folder, ignore_errors=True)
        root.rename(folder)
    except subprocess.CalledProcessError as error:
        sys.exit(f"{error.cmd[0]} has failed")
    finally:
        shutil.rmtree(work, ignore_errors=True)


def main(folder: Path, packages: list[str]) -> None:
    mark = folder / "packages"
    if folder.exists() and not mark.exists():
        sys.exit(f"{folder} has other files: name a new folder")
    if not mark.exists() or not set(packages) <= set(mark.read_text().split()):
        print(f"unpacking into {folder}:", *packages, flush=True)
        # Some tests run the programs as another user.
        os.umask(0o022)
        unpack(folder, packages)


if __name__ == "__main__":
    main(Path(sys.argv[1]).resolve(), sys.argv[2:])
