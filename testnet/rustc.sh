#!/bin/sh
# Compiles one of our own crates for Cargo. Builds with tests contain all code of a library, so only these and programs are
# checked by Clippy as well.
for argument; do
  case $argument in
    # The debug profile optimises some crates for the nodes. For their unit tests, that takes longer than it saves.
    opt-level=1) unoptimised=-Copt-level=0 ;;
    --test) exec clippy-driver "$@" $unoptimised ;;
    bin) exec clippy-driver "$@" ;;
  esac
done
exec "$@" "$CLIPPY_ARGS"
