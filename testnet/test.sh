#!/usr/bin/env bash
# Installs everything that the tests need, and runs them.
#   testnet/test.sh         all tests
#   testnet/test.sh --long  the long tests, about 2.5 hours: repeated crashes, ten times as many cases for the property tests,
#                           thousands of simulated nodes, twenty real ones on a failing network, and large folders and lists
# Needs Rust, Node.js 20 and Python 3.11. On Debian the script installs the other packages (as root or with sudo).
set -euo pipefail
cd "$(dirname "$0")/.."
# Failed tests explain the problem in their message. A backtrace would hide it.
export RUST_BACKTRACE=0

# All temporary files of the tests are in this folder, which is deleted at the end. An error while deleting does not fail the run.
# The folder is in memory if there is enough, because nodes write many small files and wait for the disk after each.
room=$(df --output=avail --block-size=1G /dev/shm 2>/dev/null | tail -n 1 || true)
[ "${room:-0}" -lt 8 ] || TMPDIR=/dev/shm
TMPDIR=$(mktemp -d "${TMPDIR:-/tmp}/horahora-tests-XXXXXX")
export TMPDIR
trap 'rm -rf --one-file-system "$TMPDIR" || true' EXIT

say() { printf '\n== %s (%s s)\n' "$*" "$SECONDS"; }

missing=()
for package in btrfs-progs chromium chromium-headless-shell debootstrap e2fsprogs encfs exfat-fuse exfatprogs faketime \
  fonts-noto-cjk iproute2 mergerfs mount mpv nftables nginx-light pebble python3-seccomp qemu-user systemd; do
  dpkg --status "$package" >/dev/null 2>&1 || missing+=("$package")
done
for package in conntrack curl; do command -v "$package" >/dev/null || missing+=("$package"); done
# These packages would start a STUN server and a port mapper on this computer, so they are only unpacked.
servers=target/testnet/servers
unpacked=()
[ -x /usr/bin/turnserver ] || [ -x $servers/usr/bin/turnserver ] || unpacked+=(coturn)
[ -x /usr/sbin/miniupnpd ] || [ -x $servers/usr/sbin/miniupnpd ] || unpacked+=(miniupnpd-nftables)
[ ${#unpacked[@]} -eq 0 ] || missing+=(libnftnl11)
as_root=()
if [ ${#missing[@]} -gt 0 ]; then
  command -v apt-get >/dev/null || { echo "this is not Debian; install these packages yourself: ${missing[*]}" >&2; exit 1; }
  # Asks for the password now, because the packages are installed in the background.
  [ "$(id -u)" -eq 0 ] || { as_root=(sudo); sudo --validate; }
fi

install_packages() {
  [ ${#missing[@]} -gt 0 ] || return 0
  "${as_root[@]}" apt-get update -qq
  "${as_root[@]}" env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "${missing[@]}" >/dev/null
}

unpack_servers() {
  local package libraries
  for package in "${unpacked[@]}"; do
    mapfile -t libraries < <(apt-cache depends --important "$package" | sed -n 's/^ *Depends: \(lib.*\)/\1/p')
    "${as_root[@]}" env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "${libraries[@]}" >/dev/null &&
      (cd "$TMPDIR" && apt-get download -qq "$package") && mkdir -p $servers &&
      dpkg-deb --extract "$TMPDIR/$package"_*.deb $servers || return 1
  done
}

# Installs the npm packages of the lock file, unless they are already installed.
npm_packages() {
  [ "$1/node_modules/.package-lock.json" -nt "$1/package-lock.json" ] || (cd "$1" && npm ci --no-audit --no-fund)
}

# Only the tests need these packages, so they are installed during the build.
{ install_packages && unpack_servers && npm_packages testnet; } >"$TMPDIR/packages" 2>&1 &
packages=$!

cargo fmt --all --check

# Clippy checks the crates of this workspace while they are compiled. A separate step would read every dependency again, which
# takes a fifth of the time until the tests begin.
checked() { RUSTC_WORKSPACE_WRAPPER=$PWD/testnet/rustc.sh CLIPPY_ARGS=-Dwarnings cargo "$@"; }
# A first build needs no incremental data and no debug information.
[ -d target/debug ] || [ -d target/release ] || export CARGO_INCREMENTAL=0 CARGO_PROFILE_DEV_DEBUG=none

# A long run has up to twenty busy nodes at once. As debug builds, they would use all of the processor.
profile=()
[ "${1:-}" != --long ] || profile=(--release)

say "build and lints"
checked build --workspace --all-targets --locked "${profile[@]}"
(cd web && npm run --silent check)
wait "$packages" || { cat "$TMPDIR/packages"; exit 1; }

# A long run continues after a failed step. The end of the run lists all failed steps.
failed=()
step() {
  local title=$1
  shift
  say "$title"
  "$@" || { failed+=("$title"); say "FAILED: $title"; }
}
integration() { checked test --workspace --locked --release --test integration -- "$@"; }

if [ "${1:-}" = --long ]; then
  # `churn` runs in the background for half an hour, because its nodes mostly wait for the network.
  target/release/testnet chaos churn >"$TMPDIR/churn" 2>&1 &
  churn=$!
  step "a node that is killed a thousand times" target/release/testnet chaos kill --times 1000
  step "half an hour of twenty nodes that are cut off, slowed down and killed" wait "$churn"
  cat "$TMPDIR/churn"

  PROPTEST_CASES=5000 step "properties, ten times the cases" \
    checked test --workspace --locked --release --test properties --test golden
  for round in $(seq 1 3); do
    step "crashes, round $round of 3" integration --test-threads=2 storage::crash::
  done
  step "100 nodes share out 10,000 jobs under loss and crashes, simulated" \
    target/release/testnet sim claims --loss 5 --crash-every-s 1800
  step "every run of two nodes up to a bound" \
    target/release/testnet sim model --workers 2 --crashes 0 --ends 0 --horizon-ms 1000
  step "every run of three nodes up to a bound" target/release/testnet sim model --states 2000000
  step "the Debian package on a new system" testnet/debian.sh target/release/horahora
  step "real nodes, broken on purpose" \
    target/release/testnet chaos power disk rot clock bucket connections peers sites
  step "months in the life of a private group" target/release/testnet chaos life
  # Skips tests that damage or share files on the disk, need a full disk, or cannot reach a bucket.
  HORAHORA_TEST_BUCKET=1 step "the tests once more, with all blobs in a bucket" \
    integration --test-threads=3 --skip repository::conventions:: \
    --skip network::nat:: --skip network::homes:: --skip storage::storage_checks:: --skip storage::scrub:: --skip verify_finds --skip low_disks_drop_surplus --skip clocks_jump \
    --skip blobs_from_a_shared_folder --skip malicious_site_cannot_harm --skip pipelined_responses
  HORAHORA_HOUSES=300 step "ten nodes in three houses with 300 videos, of which one house is gone" \
    integration --ignored storage::failure_domains::
  step "two homes whose addresses change" integration --ignored network::homes::
  step "twenty nodes on a network that fails" integration --ignored --test-threads=1 \
    network::mesh::twenty_nodes_agree network::mesh::twenty_nodes_fetch_two_hundred_videos_once_while
  HORAHORA_DANMAKU=100000 step "a video with a hundred thousand danmaku" integration ten_thousand_comments
  HORAHORA_FOLDER=40 step "a folder of 40 videos" integration --ignored import::folders::
  HORAHORA_TAG=60 HORAHORA_SPACE=40 HORAHORA_CHANNEL=100 \
    step "a tag of 60, a space of 40 and a channel of 100 of sites that send eager guests away" \
    integration --ignored --test-threads=3 archiving::group_listing::
  say "done"
  [ ${#failed[@]} -eq 0 ] || { printf 'failed: %s\n' "${failed[@]}" >&2; exit 1; }
  exit 0
fi

say "tests"
# The first tests with nodes need yt-dlp and ffmpeg, which are installed during the unit tests. If that fails, the tests install them.
target/debug/horahora --data-dir "$TMPDIR/none" tools --tools-dir "$PWD/target/testnet/tools" >/dev/null 2>&1 &
# Integration tests spend about half of their time waiting. So more of them run at once than there are cores, and the unit tests
# run beside them.
checked test --workspace --locked --no-fail-fast --lib --test '[!i]*' >"$TMPDIR/units" 2>&1 &
units=$!
if ! checked test --workspace --locked --test integration -- --test-threads=8 2>&1 | tee "$TMPDIR/tests"; then
  # On a busy computer, a browser or a tool can exceed the deadline of a test. Up to five failed integration tests are therefore
  # repeated alone. The run fails if one fails again, or if more tests failed.
  mapfile -t names < <(sed -n 's/^test \([a-z0-9_:]*\) \.\.\. FAILED$/\1/p' "$TMPDIR/tests")
  [ ${#names[@]} -gt 0 ] && [ ${#names[@]} -le 5 ] || exit 1
  say "failed, and repeated alone: ${names[*]}"
  checked test --workspace --locked --test integration -- --exact --test-threads=1 "${names[@]}" 2>&1 | tee "$TMPDIR/repeated"
  grep -q "^test result: ok\. ${#names[@]} passed" "$TMPDIR/repeated"
  flaky="flaky tests, which passed only when repeated: ${names[*]}"
fi
say "unit tests"
wait "$units" || { cat "$TMPDIR/units"; exit 1; }
grep "^test result" "$TMPDIR/units"
[ -z "${flaky:-}" ] || say "$flaky"
say "all green"
