# shellcheck shell=bash
# The environment of the tests. It sets `scratch` to a folder that is removed when the script ends.

# The path is short, because that of a Unix socket has at most 107 bytes. Under root, some tests run as another user.
scratch=$(mktemp -d "${TMPDIR:-/tmp}/wrack.XXXX")
trap 'chmod -Rf u+rwX "$scratch/t" || true; rm -rf "$scratch"' EXIT
chmod 755 "$scratch"
mkdir -m 1777 "$scratch/t"
export TMPDIR=$scratch/t

# use_programs FOLDER: lets the tests find what tools/unpack.py has put there, if anything.
use_programs() {
    local folder=$1 libraries
    [ -d "$folder" ] || return 0
    if [ "$(id -u)" = 0 ]; then
        # The other user may be unable to read the checkout.
        folder=$scratch/programs
        cp -al "$1" "$folder" 2>/dev/null || cp -aT --remove-destination "$1" "$folder"
    fi
    export WRACK_TEST_PROGRAMS=$folder PATH=$folder/bin:$folder/sbin:$PATH
    for libraries in "$folder"/lib/*-linux-gnu; do
        export LD_LIBRARY_PATH=${LD_LIBRARY_PATH:+$LD_LIBRARY_PATH:}$libraries
    done
}
