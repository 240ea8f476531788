"""Creates packages of a compiled program. All of them contain the same files: the program, manual pages,
completions, the reference of scenario files, and the licences of all dependencies.

usage: ci/package.py PROGRAM FOLDER       see ci/package.sh
"""

import base64
import gzip
import hashlib
import io
import json
import os
import pathlib
import re
import subprocess
import sys
import tarfile
import time
import zipfile

ROOT = pathlib.Path(__file__).resolve().parent.parent
EPOCH = int(os.environ["SOURCE_DATE_EPOCH"])
SUMMARY = "Chaos testing and consistency verification of distributed designs"
DESCRIPTION = """\
 Wrack runs reference designs under partitions, crashes, pauses, wrong clocks
 and bad disks, deterministically from a seed, and judges what clients saw.
"""
# The contact for the Debian package.
MAINTAINER = "The Wrack authors <wrack@example.org>"
# The newest glibc that the program may require, as `manylinux_2_28` in the wheel's name promises.
GLIBC = (2, 28)


def output(*words):
    done = subprocess.run(words, cwd=ROOT, stdout=subprocess.PIPE)
    if done.returncode:
        sys.exit(f"`{' '.join(map(str, words))}` failed")
    return done.stdout


def too_new(program):
    """Returns the symbols that need a glibc newer than GLIBC, as lines of `objdump -T`."""
    symbols = output("objdump", "-T", program).decode().splitlines()
    found_versions = [(re.search(r"\bGLIBC_([0-9.]+)", line), line) for line in symbols]
    versions = [(tuple(map(int, found[1].split("."))), line) for found, line in found_versions if found]
    if not versions:
        sys.exit(f"{program}: objdump lists no symbol of glibc: the program must be built for Linux with glibc")
    return [line for version, line in versions if version > GLIBC]


def third_party(metadata):
    """Yields the licences of all crates in the program, each text once."""
    packages = {package["id"]: package for package in metadata["packages"]}
    nodes = {node["id"]: node for node in metadata["resolve"]["nodes"]}
    (start,) = [id for id, package in packages.items() if package["name"] == "wrack"]
    found, left = set(), [start]
    while left:
        id = left.pop()
        is_macro = any("proc-macro" in target["kind"] for target in packages[id]["targets"])
        if id in found or is_macro:
            continue
        found.add(id)
        for dependency in nodes[id]["deps"]:
            if any(kind["kind"] is None for kind in dependency["dep_kinds"]):
                left.append(dependency["pkg"])
    texts, crates = {}, []
    for package in sorted((packages[id] for id in found), key=lambda one: (one["name"], one["version"])):
        if package["source"] is None:
            continue
        name = f"{package['name']} {package['version']}"
        crates.append(f"  {name}: {package['license']}")
        folder = pathlib.Path(package["manifest_path"]).parent
        for file in sorted(folder.rglob("*")):
            if re.match(r"(?i)(licen[cs]e|copying|notice|unlicense)", file.name) and file.is_file():
                text = file.read_text(errors="replace").strip()
                texts.setdefault(text, []).append(name)
    yield "The program contains the standard library of Rust (MIT OR Apache-2.0) and these crates:\n\n" + "\n".join(crates)
    for text, names in texts.items():
        yield f"{', '.join(names)}:\n\n{text}"


def files(program, metadata):
    """Returns all installed files by their paths below /usr, /usr/local or a Python environment."""
    text = lambda name: (ROOT / name).read_text()
    choice = "Wrack is licensed under MIT or Apache-2.0, at your choice."
    licences = [choice, text("LICENSE-MIT"), text("LICENSE-APACHE")]
    rule = "\n\n" + "-" * 80 + "\n\n"
    made = {
        "bin/wrack": pathlib.Path(program).read_bytes(),
        "share/bash-completion/completions/wrack": output(program, "completions", "bash"),
        "share/zsh/site-functions/_wrack": output(program, "completions", "zsh"),
        "share/fish/vendor_completions.d/wrack.fish": output(program, "completions", "fish"),
        "share/doc/wrack/copyright": (rule.join([*licences, *third_party(metadata)]) + "\n").encode(),
        "share/doc/wrack/CHANGELOG.md": text("CHANGELOG.md").encode(),
        "share/doc/wrack/FORMAT.md": text("docs/reference/scenario-file.md").encode(),
        "share/doc/wrack/GAME-DAYS.md": text("docs/reference/game-day-file.md").encode(),
    }
    page = output(program, "man")
    made["share/man/man1/wrack.1"] = page
    for command in re.findall(rb"^wrack\\-(\S+)\(1\)", page, re.M):
        name = command.decode().replace("\\", "")
        if name != "help":
            made[f"share/man/man1/wrack-{name}.1"] = output(program, "man", name)
    return made


def squeezed(data, level=9):
    return gzip.compress(data, level, mtime=EPOCH)


def archive(made, top):
    """Returns a compressed tar archive of the files below the folder `top`."""
    folders = {str(parent) for path in made for parent in pathlib.PurePosixPath(path).parents}
    to = io.BytesIO()
    with tarfile.open(fileobj=to, mode="w", format=tarfile.GNU_FORMAT) as tar:
        for path in sorted(folders | set(made)):
            entry = tarfile.TarInfo(top if path == "." else f"{top}/{path}")
            entry.mtime = EPOCH
            entry.type = tarfile.DIRTYPE if path in folders else tarfile.REGTYPE
            entry.mode = 0o755 if path in folders or path.endswith("bin/wrack") else 0o644
            entry.size = len(made.get(path, b""))
            tar.addfile(entry, io.BytesIO(made.get(path, b"")))
    return squeezed(to.getvalue(), level=6)


def wheel(made, version, tag):
    """Returns a Python wheel; see packaging.python.org, "Binary distribution format"."""
    info = f"wrack-{version}.dist-info"
    installed = f"wrack-{version}.data"
    places = {"bin/wrack": f"{installed}/scripts/wrack", "share/doc/wrack/copyright": f"{info}/licenses/copyright"}
    entries = {places.get(path, f"{installed}/data/{path}"): data for path, data in made.items()}
    entries[f"{info}/METADATA"] = (
        f"Metadata-Version: 2.4\nName: wrack\nVersion: {version}\nSummary: {SUMMARY}\n"
        "License-Expression: MIT OR Apache-2.0\nLicense-File: copyright\n"
    ).encode()
    entries[f"{info}/WHEEL"] = (
        f"Wheel-Version: 1.0\nGenerator: wrack\nRoot-Is-Purelib: false\nTag: {tag}\n"
    ).encode()
    record = ""
    for path, data in entries.items():
        digest = base64.urlsafe_b64encode(hashlib.sha256(data).digest()).rstrip(b"=").decode()
        record += f"{path},sha256={digest},{len(data)}\n"
    entries[f"{info}/RECORD"] = f"{record}{info}/RECORD,,\n".encode()
    to = io.BytesIO()
    with zipfile.ZipFile(to, "w", zipfile.ZIP_DEFLATED) as zip:
        for path, data in entries.items():
            entry = zipfile.ZipInfo(path, time.gmtime(EPOCH)[:6])
            entry.compress_type = zipfile.ZIP_DEFLATED
            entry.external_attr = (0o100755 if path.endswith("scripts/wrack") else 0o100644) << 16
            zip.writestr(entry, data)
    return to.getvalue()


def debian(made, version, architecture):
    """Returns a Debian package, see deb(5): an `ar` archive of format version, metadata and files."""
    documents = "share/doc/wrack/"
    day = time.strftime("%a, %d %b %Y %H:%M:%S +0000", time.gmtime(EPOCH))
    change = f"wrack ({version}) unstable; urgency=medium\n\n  * See changelog.gz.\n\n -- {MAINTAINER}  {day}\n"
    installed = {documents + "changelog.Debian.gz": squeezed(change.encode())}
    for path, data in made.items():
        if path == documents + "CHANGELOG.md":
            path, data = documents + "changelog.gz", squeezed(data)
        if path.startswith("share/man/"):
            path, data = path + ".gz", squeezed(data)
        installed[path.replace("zsh/site-functions", "zsh/vendor-completions")] = data
    control = (
        f"Package: wrack\nVersion: {version}\nArchitecture: {architecture}\nMaintainer: {MAINTAINER}\n"
        f"Installed-Size: {sum(map(len, installed.values())) // 1024}\n"
        f"Depends: libc6 (>= 2.28)\nSection: devel\nPriority: optional\nDescription: {SUMMARY}\n{DESCRIPTION}"
    )
    sums = "".join(f"{hashlib.md5(data).hexdigest()}  usr/{path}\n" for path, data in installed.items())
    members = {
        "debian-binary": b"2.0\n",
        "control.tar.gz": archive({"control": control.encode(), "md5sums": sums.encode()}, "."),
        "data.tar.gz": archive({f"usr/{path}": data for path, data in installed.items()}, "."),
    }
    deb = b"!<arch>\n"
    for name, data in members.items():
        deb += f"{name:<16}{EPOCH:<12}{0:<6}{0:<6}{'100644':<8}{len(data):<10}`\n".encode()
        deb += data + b"\n" * (len(data) % 2)
    return deb


def packages(program, host, metadata):
    """Yields the name and the bytes of each package."""
    (version,) = [package["version"] for package in metadata["packages"] if package["name"] == "wrack"]
    printed = output(program, "--version").decode().strip()
    if printed != f"wrack {version}":
        sys.exit(f"{program} is {printed}, but Cargo.toml has version {version}: build it again")
    made = files(program, metadata)
    # Python and Debian have their own notations for pre-releases such as 1.0.0-rc.1.
    of_python = re.sub(r"-(a|b|rc)[a-z]*\.?", r"\1", version)
    of_debian = version.replace("-", "~") + "-1"
    of_host = {
        "x86_64-unknown-linux-gnu": ("x86_64-linux", "manylinux_2_28_x86_64", "amd64"),
        "aarch64-unknown-linux-gnu": ("aarch64-linux", "manylinux_2_28_aarch64", "arm64"),
        "x86_64-apple-darwin": ("x86_64-macos", "macosx_10_12_x86_64", None),
        "aarch64-apple-darwin": ("aarch64-macos", "macosx_11_0_arm64", None),
    }
    if host not in of_host:
        sys.exit(f"no packages for {host}: supported are {', '.join(of_host)}")
    platform, tag, architecture = of_host[host]
    name = f"wrack-{version}-{platform}"
    yield f"{name}.tar.gz", archive(made, name)
    yield f"wrack-{of_python}-py3-none-{tag}.whl", wheel(made, of_python, f"py3-none-{tag}")
    if architecture:
        yield f"wrack_{of_debian}_{architecture}.deb", debian(made, of_debian, architecture)


def main(program, folder):
    if not program.is_file():
        sys.exit(f"{program} does not exist")
    host = output("rustc", "--print", "host-tuple").decode().strip()
    if "linux" in host and (lines := too_new(program)):
        sys.exit("\n".join([f"{program} needs a newer glibc than 2.28: build it with ci/build.sh", *lines]))
    words = ["--format-version", "1", "--locked", "--filter-platform", host]
    metadata = json.loads(output("cargo", "metadata", *words))
    folder.mkdir(parents=True, exist_ok=True)
    sums = folder / "SHA256SUMS"
    # Packages of an earlier version are removed.
    for line in sums.read_text().splitlines() if sums.exists() else []:
        (folder / line.split()[1]).unlink(missing_ok=True)
    lines = []
    for name, data in packages(program, host, metadata):
        (folder / name).write_bytes(data)
        lines.append(f"{hashlib.sha256(data).hexdigest()}  {name}\n")
        print(f"{folder / name}  {len(data) / 1e6:.1f} MB")
    sums.write_text("".join(lines))


if __name__ == "__main__":
    main(pathlib.Path(sys.argv[1]).resolve(), pathlib.Path(sys.argv[2]).resolve())
