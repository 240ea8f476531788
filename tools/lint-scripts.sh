#!/usr/bin/env bash
# Checks Python with ruff, its source (all outside of folders `tests`) with mypy, shell scripts with shellcheck, and
# JavaScript with ESLint.
# Files that tools/unlinted.txt names are left out. Exits 77 if a linter is missing and cannot be installed.
#
# usage: tools/lint-scripts.sh python|shell|javascript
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
        ruff=0.17.9 mypy=2.5.0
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
    javascript)
        eslint=10.17.0 rules=10.0.1 globals=17.16.0
        tools=${CARGO_TARGET_DIR:-target}/eslint-$eslint-globals-$globals
        if [ ! -x "$tools/node_modules/.bin/eslint" ]; then
            command -v npm >/dev/null || { echo "install the package npm" && exit 77; }
            npm install --silent --ignore-scripts --no-audit --no-fund --prefix "$tools" \
                "eslint@$eslint" "@eslint/js@$rules" "globals@$globals" ||
                { echo "ESLint could not be installed with npm" && exit 77; }
        fi
        files '[.][cm]?js$' '^#!.*[ /]node$' | NODE_PATH=$tools/node_modules xargs -t \
            "$tools/node_modules/.bin/eslint" --max-warnings 0 --config tools/eslint.config.cjs
        ;;
    *) echo "usage: tools/lint-scripts.sh python|shell|javascript" >&2 && exit 64 ;;
esac
