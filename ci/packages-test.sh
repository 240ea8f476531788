#!/usr/bin/env bash
# Installs each package in an empty folder outside of the repository and runs a scenario there as an ordinary
# user. As root with WRACK_INSTALL=true, the Debian package is really installed and then removed. Exits 77 if
# Python cannot create a virtual environment.
#
# usage: ci/packages-test.sh [FOLDER]       the folder that ci/package.sh wrote, target/packages by default
set -euo pipefail
here=$(dirname "$(readlink -f "$0")")
packages=$(readlink -f "${1:-$here/../target/packages}")
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT
chmod 755 "$folder"

fail() {
    echo "FAILED: $*" >&2
    exit 1
}
as_user() {
    if [ "$(id -u)" = 0 ]; then setpriv --reuid=65534 --regid=65534 --clear-groups "$@"; else "$@"; fi
}
# Runs a scenario in an empty folder and checks verdict, report, manual pages and completions.
main_job() {
    local package=$1 wrack=$2 share=$3 empty="$folder/work of $1" page
    mkdir -m 777 "$empty"
    cd "$empty"
    as_user env HOME="$empty" "$wrack" run raft/leader-isolated >output || { cat output; fail "the run is as expected"; }
    grep -q '^valid' output || { cat output; fail "the verdict is valid"; }
    [ -s wrack-out/raft/leader-isolated/reference/0/report.html ] || fail "there is a report"
    for page in man/man1/wrack.1 man/man1/wrack-run.1 bash-completion/completions/wrack; do
        [ -s "$share/$page" ] || [ -s "$share/$page.gz" ] || fail "$package has $page"
    done
    echo "$package: $("$wrack" --version), $(head -n 1 output)"
}

(cd "$packages" && sha256sum -c SHA256SUMS >/dev/null)

tar xzf "$packages"/wrack-*.tar.gz -C "$folder"
unpacked=$(echo "$folder"/wrack-*)
main_job "tar archive" "$unpacked/bin/wrack" "$unpacked/share"

python3 -m venv "$folder/venv" || { echo "install the package python3-venv" && exit 77; }
wheel=$(echo "$packages"/wrack-*.whl)
install() { "$folder/venv/bin/pip" install --quiet --disable-pip-version-check --no-index "$@"; }
if install "file://$wheel#sha256=$(printf '%064d' 0)" 2>/dev/null; then fail "pip rejects a wrong checksum"; fi
install "file://$wheel#sha256=$(grep 'whl$' "$packages/SHA256SUMS" | cut -d ' ' -f 1)"
main_job "Python wheel" "$folder/venv/bin/wrack" "$folder/venv/share"

[ "$(uname)" = Linux ] || exit 0
deb=$(echo "$packages"/wrack_*.deb)
if [ "${WRACK_INSTALL:-}" = true ] && [ "$(id -u)" = 0 ] && command -v dpkg >/dev/null && ! [ -e /usr/bin/wrack ]; then
    dpkg --install "$deb" >/dev/null
    trap 'dpkg --purge wrack >/dev/null; rm -rf "$folder"' EXIT
    main_job "Debian package" /usr/bin/wrack /usr/share
else
    mkdir "$folder/deb"
    (cd "$folder/deb" && ar x "$deb" && tar xzf data.tar.gz)
    main_job "Debian package" "$folder/deb/usr/bin/wrack" "$folder/deb/usr/share"
fi

bash "$here/package.sh" "$unpacked/bin/wrack" "$folder/again" >/dev/null
cmp "$packages/SHA256SUMS" "$folder/again/SHA256SUMS" || fail "the same program gives the same packages"
echo "the same program gives the same packages"

# A program that needs a symbol of the fictitious GLIBC_2.99.
cd "$folder"
echo 'GLIBC_2.99 { newer; };' >newer.map
echo 'void newer(void) {}' | cc -shared -fPIC -x c - -Wl,--version-script=newer.map -o libnewer.so
echo 'void newer(void); int main(void) { newer(); }' | cc -x c - -x none ./libnewer.so -o newer
if bash "$here/package.sh" newer refused 2>output; then fail "a program for a newer glibc is rejected"; fi
grep -q 'GLIBC_2.99.* newer$' output || { cat output; fail "the symbol is named"; }
echo "a program for a newer glibc is rejected"
