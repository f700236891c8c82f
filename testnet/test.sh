#!/usr/bin/env bash
# Installs what the tests need, and runs them. Needs Rust, Node.js 26 and Python 3.11.
#   testnet/test.sh               lints, unit tests, and each main path once on real nodes; for any user
#   testnet/test.sh --variations  further cases on real nodes, and those with an S3 bucket; for any user
#   testnet/test.sh --clients     further browser tests, Jellyfin's clients, nginx, ACME and an emulated processor
#   testnet/test.sh --system      routers, file systems, full disks and the data of all releases; needs root
#   testnet/test.sh --all         these four suites
#   testnet/test.sh --long        hours of crashes, large groups, large lists and the costly variations; needs root
set -euo pipefail
cd "$(dirname "$0")/.."
# Failed tests explain the problem in their message. A backtrace would hide it.
export RUST_BACKTRACE=0
# Debian keeps nginx out of an ordinary user's path.
PATH=$PATH:/usr/sbin:/sbin

say() { printf '\n== %s (%s s)\n' "$*" "$SECONDS"; }
fail() { echo "$*" >&2; exit 1; }
usage() { sed -n '2,8s/^# //p' testnet/test.sh; }

mapfile -t main_paths < <(grep '^[a-z]' testnet/default-suite.txt)
mapfile -t costly < <(grep '^[a-z]' testnet/long-suite.txt)
case $* in
  "") suites=(default) selection=(--skip clients:: --skip system:: "${main_paths[@]}") ;;
  --variations) suites=(variations) selection=(--skip clients:: --skip system:: "${main_paths[@]/#/--skip=}" "${costly[@]/#/--skip=}") ;;
  --clients | --system) suites=("${1#--}") selection=("${1#--}::") ;;
  --all) suites=(default variations clients system) selection=("${costly[@]/#/--skip=}") ;;
  --long) suites=(long) ;;
  -h | --help) usage; exit ;;
  *) fail "unknown option: $*"$'\n'"$(usage)" ;;
esac
runs() { [[ " ${suites[*]} " = *" $1 "* ]]; }

for program in cargo node npm python3; do
  command -v $program >/dev/null || fail "$program is missing; the tests need Rust, Node.js 26 and Python 3.11"
done
. testnet/scripts/needs.sh
check_needs "${suites[@]/variations/default}"

# All temporary files of the tests are in this folder, which is deleted at the end. An error while deleting does not fail the run.
# The folder is in memory if there is enough, because nodes write many small files and wait for the disk after each.
# Some tests run programs from it.
room=$(df --output=avail --block-size=1G /dev/shm 2>/dev/null | tail -n 1 || true)
[ "${room:-0}" -lt 8 ] || grep -q " /dev/shm .*noexec" /proc/mounts || TMPDIR=/dev/shm
TMPDIR=$(mktemp -d "${TMPDIR:-/tmp}/horahora-tests-XXXXXX")
export TMPDIR
trap 'rm -rf --one-file-system "$TMPDIR" || true' EXIT

# Only the tests need these packages, so they are installed during the build.
{ install_packages && unpack_servers && npm_packages testnet; } >"$TMPDIR/packages" 2>&1 &
packages=$!

if ! cargo fmt --all --check; then
  [ -z "${CI:-}" ] || fail "the code is not formatted; run cargo fmt"
  echo "warning: this Rust formats the code differently; only CI fails on that" >&2
fi

. testnet/scripts/checked.sh

# A long run has up to twenty busy nodes at once. As debug builds, they would use all of the processor.
# Only this suite builds and checks the benchmarks.
profile=()
! runs long || profile=(--release --features "bench,bucket")
! runs variations || profile=(--features bucket)

say "build and lints"
checked build --workspace --all-targets --locked "${profile[@]}"
(cd web && npm run --silent check)
wait "$packages" || { cat "$TMPDIR/packages"; exit 1; }

say "yt-dlp and ffmpeg"
if runs long; then program=target/release/horahora; else program=target/debug/horahora; fi
$program --data-dir "$TMPDIR/none" tools --tools-dir "$PWD/target/testnet/tools"

# A run continues after a failed step. The end of the run lists all failed steps.
failed=()
step() {
  local title=$1
  shift
  say "$title"
  "$@" | tee -a "$TMPDIR/output" || { failed+=("$title"); say "FAILED: $title"; }
}
cargo_test() { checked test --workspace --locked "${profile[@]}" "$@"; }
integration() { cargo_test --test integration -- "$@"; }

if runs long; then
  . testnet/scripts/long.sh
  long_tests
else
  ! runs default || step "unit tests" cargo_test --quiet --no-fail-fast --lib --test '[!i]*'
  ! runs default || step "unit tests of scripts" npm --prefix web --silent test
  # Integration tests wait for about half of their time.
  step "integration tests" integration --test-threads=$(($(nproc) > 5 ? 16 : $(nproc) * 3)) "${selection[@]}"
  count() { integration --list "$@" 2>/dev/null | grep -c ': test$' || true; }
  left_out=$(($(count) - $(count "${selection[@]}") + $(count --ignored "${selection[@]}")))
  printf '\nnot run: %s integration tests of other suites; see testnet/test.sh --help\n' "$left_out"
fi
if [ ${#failed[@]} -gt 0 ]; then
  # The messages are repeated, because the logs of the nodes push them off the screen.
  grep -a -A 3 'panicked at' "$TMPDIR/output" | cut -c 1-500 || true
  fail "$(printf 'failed: %s\n' "${failed[@]}")"
fi
say "passed: ${suites[*]}"
