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

# Joins the files of each folder to one line.
by_folder() {
    awk '{ folder = $0; sub("[^/]*$", "", folder); of[folder] = of[folder] " " $0 } END { for (folder in of) print of[folder] }'
}

case ${1:-} in
    python)
        ruff=0.17.8 mypy=2.5.0
        tools=${CARGO_TARGET_DIR:-target}/ruff-$ruff-mypy-$mypy
        if [ ! -x "$tools/bin/mypy" ]; then
            command -v pip3 >/dev/null || { echo "install the package python3-pip" && exit 77; }
            pip3 install --quiet --disable-pip-version-check --no-compile --target "$tools" "ruff==$ruff" "mypy==$mypy" ||
                { echo "ruff and mypy could not be installed with pip" && exit 77; }
        fi
        scripts=$(files '[.]py$' '^#!.*python')
        xargs "$tools/bin/ruff" check --no-cache --config tools/ruff.toml <<<"$scripts"
        xargs "$tools/bin/ruff" format --no-cache --config tools/ruff.toml --diff <<<"$scripts"
        # One call for each folder, because scripts in different folders can have the same name.
        grep -v /tests/ <<<"$scripts" | by_folder | PYTHONPATH=$tools xargs -L 1 \
            "$tools/bin/mypy" --strict --config-file tools/mypy.ini --cache-dir "$tools/cache"
        ;;
    shell)
        command -v shellcheck >/dev/null || { echo "install the package shellcheck" && exit 77; }
        files '[.]sh$' '^#!.*[ /](ba)?sh$' | xargs -t shellcheck --external-sources
        ;;
    *) echo "usage: tools/lint-scripts.sh python|shell" >&2 && exit 64 ;;
esac
