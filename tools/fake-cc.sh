#!/usr/bin/env bash
# Stands in for the C compiler, the assembler and the archiver in tools/platforms.sh. It only creates empty output files, which
# `cargo check` never reads.
set -euo pipefail
previous=''
for argument; do
    case $argument in
        -Fo*) : >"${argument#-Fo}" ;;
        -out:*) : >"${argument#-out:}" ;;
        *.a) : >"$argument" ;;
        *) [ "$previous" != -o ] || : >"$argument" ;;
    esac
    previous=$argument
done
