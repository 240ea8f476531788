#!/usr/bin/env bash
# Checks the templates for CI systems and runs the parts that work on this machine; see tools/templates.py. The
# linters are Python packages, which this script installs; exits 77 if that fails. The templates install the
# packages from ci/package.sh.
#
# usage: tools/templates.sh WRACK FOLDER [PACKAGES]       PACKAGES is target/packages by default
set -euo pipefail
here=$(dirname "$(readlink -f "$0")")
tools=${WRACK_CI_TOOLS:-$2/tools}
mkdir -p "$2"
rm -rf "$2/run"
if ! "$tools/bin/check-jsonschema" --version >/dev/null 2>&1; then
    python3 -m venv "$tools" || { echo "install the package python3-venv" && exit 77; }
    "$tools/bin/pip" install --quiet --disable-pip-version-check check-jsonschema==0.39.0 kubernetes-validate==1.37.0 \
        pipx==1.18.4 pre-commit==4.7.0 PyYAML==6.0.3 tree-sitter==0.26.1 tree-sitter-groovy==0.1.2 ||
        { echo "the linters could not be installed with pip" && exit 77; }
fi
"$tools/bin/python" "$here/templates.py" "$1" "$2/run" "${3:-$here/../target/packages}"
