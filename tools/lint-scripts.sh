#!/usr/bin/env bash
# Checks Python with ruff, its source (all outside of folders `tests`) with mypy, and shell scripts with shellcheck.
# Files that tools/unlinted.txt names are left out. Exits 77 if a linter is missing and cannot be installed.
#
# usage: tools/lint-scripts.sh python|shell
set -euo pipefail
cd "$(dirname "$0")/.."

# files NAME FIRST_LINE: the files whose name or first line matches these patterns.
files() {
    find . \( -name target -o -name .git -o -path './wrack-*' \) -prune -o -type f -print | cut -c 3- | sort |
        grep -vxFf tools/unlinted.txt |
        awk -v name="$1" -v first="$2" '{ line = ""; getline line <$0; close($0) } $0 ~ name || line ~ first'
}

case ${1:-} in
    python)
        tools=${CARGO_TARGET_DIR:-target}/linters
        [ -x "$tools/bin/pip" ] || python3 -m venv "$tools" || { echo "install the package python3-venv" && exit 77; }
        "$tools/bin/pip" install --quiet --disable-pip-version-check --no-compile ruff==0.17.8 mypy==2.5.0 ||
            { echo "ruff and mypy could not be installed with pip" && exit 77; }
        files '[.]py$' '^#!.*python' | while read -r file; do
            echo "$file"
            "$tools/bin/ruff" check --quiet --no-cache --config tools/ruff.toml "$file"
            "$tools/bin/ruff" format --quiet --no-cache --config tools/ruff.toml --diff "$file"
            # One by one, because scripts in different folders can have the same name.
            [[ $file == */tests/* ]] || "$tools/bin/mypy" --strict --config-file tools/mypy.ini --cache-dir "$tools/cache" "$file"
        done
        ;;
    shell)
        command -v shellcheck >/dev/null || { echo "install the package shellcheck" && exit 77; }
        files '[.]sh$' '^#!.*[ /](ba)?sh$' | xargs -t shellcheck --external-sources
        ;;
    *) echo "usage: tools/lint-scripts.sh python|shell" >&2 && exit 64 ;;
esac
