# shellcheck shell=sh
# Runs Cargo in the repository's top folder. Scripts that use this share one build.

# A newer Rust has new lints, which must not stop a user. CI has a fixed version, and fails on them.
if [ -n "${CI:-}" ]; then lint_option=-Dwarnings; else lint_option=--cap-lints=warn; fi

# Clippy checks the crates of this workspace while they are compiled. A separate step would read every dependency again, which
# takes a fifth of the time until the tests begin.
checked() { RUSTC_WORKSPACE_WRAPPER=$PWD/testnet/rustc.sh CLIPPY_ARGS=$lint_option cargo "$@"; }
