# shellcheck shell=bash
# Runs steps and sums them up. The script that reads this file sets `logs` to a folder, which is emptied.

rm -rf "${logs:?}"
mkdir -p "$logs"
steps=0
background_pipes=()

# step NAME COMMAND...: runs the command, and keeps its output, exit code and times for summary.py. A failure does not
# end the script; `failed` tells of it. A command that cannot run on this machine prints why, and exits with 77.
step() {
    local name=$1 file TIMEFORMAT=$'%R\t%U\t%S'
    shift
    printf -v file '%s/%02d' "$logs" $((++steps))
    printf '\n== %s\n' "$name"
    set +e
    # In its own shell, a function ends at its first failing command.
    { time { (set -e && "$@") 2>&1; }; } 2>"$file.time" | tee "$file.log"
    code=${PIPESTATUS[0]}
    set -e
    # The decimal mark of `time` depends on the language.
    printf '%s\t%s\t%s\n' "$code" "$(tr , . <"$file.time")" "$name" >"$file.step"
}

# background_step NAME COMMAND...: runs a step at a low priority, beside the steps that follow. It gets the processor
# time that those leave unused, for example while a test waits for a server. `finish` waits for it, and prints its output.
# At the lowest priority, a callback of a design can be starved for so long that Wrack takes it for an endless loop.
background_step() {
    local pipe
    # Unlike a job started with &, this one ends on Ctrl-C.
    exec {pipe}< <(renice -n 8 -p "$BASHPID" >/dev/null || true; output=$(step "$@"); printf '%s\n' "$output")
    background_pipes+=("$pipe")
    steps=$((steps + 1))
}

# lint COMMAND...: a check that a newer compiler or linter can fail. That is an error if `ci` is true, else a warning.
lint() {
    local code
    set +e
    (set -e && "$@")
    code=$?
    [[ $code = 0 || $code = 77 || ${ci:-} = true ]] || code=76
    return "$code"
}

# Whether the last step failed.
failed() {
    [ "$code" != 0 ]
}

# finish [NOTE]: prints the summary, and ends the script with its exit code.
finish() {
    local pipe
    for pipe in ${background_pipes[@]+"${background_pipes[@]}"}; do cat <&"$pipe"; done
    python3 "$(dirname "${BASH_SOURCE[0]}")/summary.py" "$logs" "$SECONDS" "$@"
    exit
}
