# shellcheck shell=bash
# Finds the programs that the chosen suites need, and installs the missing ones.

# Debian's packages for the missing programs.
missing=()
# These packages would start a STUN server and a port mapper on this computer, so they are only unpacked.
unpacked=()
servers=target/testnet/servers
as_root=()

# need PACKAGE PROGRAM…: one of the programs must exist.
need() {
  local program
  for program in "${@:2}"; do
    if type -P "$program" >/dev/null; then return; fi
  done
  [[ " ${missing[*]} " = *" $1 "* ]] || missing+=("$1")
}

default_needs() {
  need chromium-headless-shell chromium-headless-shell chromium chromium-browser google-chrome
  need git git
  need procps kill
}

clients_needs() {
  default_needs
  need chromium chromium chromium-browser google-chrome
  need mpv mpv
  need nginx-light nginx
  need pebble pebble
  need qemu-user qemu-x86_64
  need systemd systemd-analyze
  /usr/bin/python3 -c 'import seccomp' 2>/dev/null || need python3-seccomp
  [ -n "$(fc-list :lang=ja 2>/dev/null)" ] || need fonts-noto-cjk
}

system_needs() {
  [ "$(id -u)" -eq 0 ] || fail "the system tests need root; without options, the script runs as any user"
  unshare --net --mount true || fail "the system tests need namespaces, which this container or kernel forbids"
  [ -c /dev/fuse ] || fail "the system tests need FUSE, but /dev/fuse is missing"
  local pair
  for pair in btrfs-progs:mkfs.btrfs conntrack curl e2fsprogs:mkfs.ext4 encfs exfat-fuse:mount.exfat-fuse \
    exfatprogs:mkfs.exfat faketime iproute2:ip mergerfs mount nftables:nft procps:kill; do
    need "${pair%:*}" "${pair#*:}"
  done
  [ -x /usr/bin/turnserver ] || [ -x $servers/usr/bin/turnserver ] || unpacked+=(coturn)
  [ -x /usr/sbin/miniupnpd ] || [ -x $servers/usr/sbin/miniupnpd ] || unpacked+=(miniupnpd-nftables)
  [ ${#unpacked[@]} -eq 0 ] || need libnftnl11
}

long_needs() {
  system_needs
  clients_needs
  findmnt --types cgroup2 >/dev/null || fail "the tests in containers need version 2 of control groups"
  local pair
  for pair in binutils:strip bsdutils:script catatonit iptables linux-perf:perf mmdebstrap podman runc; do
    need "${pair%:*}" "${pair#*:}"
  done
  need netavark /usr/lib/podman/netavark
  need aardvark-dns /usr/lib/podman/aardvark-dns
}

# Ends before the build if missing packages cannot be installed.
check_needs() {
  local suite
  # Every suite installs yt-dlp and ffmpeg with pip.
  python3 -c 'import ensurepip' 2>/dev/null || need python3-venv
  for suite; do "${suite}_needs"; done
  [ ${#missing[@]} -gt 0 ] || return 0
  command -v apt-get >/dev/null || fail "programs are missing; install your system's equivalents of Debian's ${missing[*]} (any Chromium will do)"
  if [ "$(id -u)" -ne 0 ]; then
    # Asks for the password now, because the packages are installed in the background.
    { command -v sudo >/dev/null && sudo true; } ||
      fail "programs are missing; ask an admin to run: apt-get install ${missing[*]}"
    as_root=(sudo)
  fi
  echo "installing: ${missing[*]}"
}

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
