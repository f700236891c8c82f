#!/usr/bin/env bash
# Runs the Compose files and the Debian package in real containers, with Podman. Needs root, and `long_needs` of scripts/needs.sh.
#   testnet/containers.sh PROGRAMS [compose] [service]
# PROGRAMS is a folder with horahora and testnet, such as target/release. Upgrades start from HORAHORA_RELEASED_PROGRAM, or else from
# the same program. The programs must run on Debian 12.
# Images and packages are kept in target/testnet/containers. Only their builds use the computer's network.
set -euo pipefail
programs=$(realpath "${1:?name the folder with the programs}")
tests=("${@:2}")
[ ${#tests[@]} -gt 0 ] || tests=(compose service)
cd "$(dirname "$0")/.."
cache=$PWD/target/testnet/containers
# The last release whose service had a dynamic user.
release=4f711e5e2670edbdf2d4f1815c891366b9fce157

# The script repeats itself as the first process of new namespaces, so that all containers, mounts and networks end with it.
if [ $$ != 1 ]; then
  cgroup=$(findmnt --noheadings --first-only --types cgroup2 --output TARGET)$(sed -n 's/^0:://p' /proc/self/cgroup)/horahora-$$
  mkdir "$cgroup"
  work=$(mktemp -d)
  trap 'rm -rf "$work"; find "$cgroup" -depth -type d -delete' EXIT
  (
    echo $BASHPID >"$cgroup/cgroup.procs"
    TMPDIR=$work exec unshare --cgroup --mount --pid --fork --kill-child --mount-proc testnet/containers.sh "$programs" "${tests[@]}"
  )
  exit
fi

# Podman gets its own state, and the containers get version 2 of control groups, which the systemd of Debian 13 needs.
start_engine() {
  local resolver servers
  resolver=$(realpath /etc/resolv.conf) servers=$(cat /etc/resolv.conf)
  mkdir -p "$cache"/{storage,bin} /var/lib/containers
  mount --bind "$cache/storage" /var/lib/containers
  mount -t tmpfs -o mode=755 tmpfs /run
  [ -e "$resolver" ] || install -D -m 644 <(echo "$servers") "$resolver"
  umount --lazy /sys/fs/cgroup
  mount -t cgroup2 cgroup2 /sys/fs/cgroup
  export CONTAINERS_CONF=$TMPDIR/containers.conf STORAGE_DRIVER=overlay PATH=$cache/bin:$PATH
  cat >"$CONTAINERS_CONF" <<END
[containers]
default_ulimits = ["nofile=$(ulimit -Sn):$(ulimit -Hn)", "nproc=4096:4096"]
log_driver = "k8s-file"
cgroups = "no-conmon"
pids_limit = 0
env = [$(printf '"%s",' "${offline[@]}")]
volumes = ["$wheels:/wheels:ro"]
[engine]
runtime = "runc"
cgroup_manager = "cgroupfs"
events_logger = "none"
lock_type = "file"
[network]
network_backend = "netavark"
network_config_dir = "/run/networks"
END
  podman rm --all --force >/dev/null
  podman volume rm --all --force >/dev/null
}

# The nodes install their tools from these files, because they cannot reach a package index. Debian 12 and 13 differ in their Python.
download_wheels() {
  local python tools
  [ ! -d "$wheels" ] || return 0
  rm -rf "$cache"/wheels-*
  python3 -m venv "$TMPDIR/venv"
  local download=("$TMPDIR/venv/bin/pip" download --quiet --only-binary :all: --dest "$wheels.part")
  for python in 3.11 3.13; do
    for tools in "$new_tools" "$released_tools"; do xargs "${download[@]}" --python-version $python <<<"$tools"; done
  done
  "${download[@]}" --no-deps "$film"
  mv "$wheels.part" "$wheels"
}

# base SUITE IMAGE: makes a minimal Debian from this computer's mirror, without a registry.
base() {
  ! podman image exists "$2" || return 0
  local mirror
  # shellcheck disable=SC2016
  mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | sed -n 1p)
  [ -n "$mirror" ] || { echo "apt knows no mirror of Debian; run apt-get update" >&2; return 1; }
  # shellcheck disable=SC2016
  mmdebstrap --quiet --variant=minbase --customize-hook='printf "[global]\nno-index = true\nfind-links = /wheels\n" >"$1/etc/pip.conf"' \
    "$1" "$TMPDIR/base.tar" "$mirror"
  podman import --quiet "$TMPDIR/base.tar" "$2" >/dev/null
  rm "$TMPDIR/base.tar"
}

build() {
  podman build --layers --network host --format docker "$@" >"$TMPDIR/build" 2>&1 || { tail -n 40 "$TMPDIR/build"; return 1; }
}

prepare_compose() {
  local context=$TMPDIR/context
  if [ ! -x "$cache/bin/docker-compose" ]; then
    # Debian 12 has only version 1 of Compose.
    podman run --rm --network host --volume "$TMPDIR:/out" --workdir /out "$trixie" \
      sh -c 'apt-get update -qq && apt-get download -qq -o APT::Sandbox::User=root docker-compose && dpkg-deb --extract docker-compose_*.deb compose'
    install "$TMPDIR/compose/usr/libexec/docker/cli-plugins/docker-compose" "$cache/bin"
  fi
  mkdir -p "$context/out"
  cp --parents node/container/horahora.sh LICENSE "$context"
  : >"$context/out/copyright"
  # Leaves out the stages that compile, as node/release/image.sh does.
  awk '/^FROM /{ keep = ($NF != "npm" && $NF != "build") } keep { sub(/--from=build \//, ""); print }' node/Dockerfile >"$context/Dockerfile"
  strip -o "$context/out/horahora" "$released"
  build --target node --label release=earlier --tag horahora:earlier "$context"
  strip -o "$context/out/horahora" "$programs/horahora"
  strip -o "$context/out/testnet" "$programs/testnet"
  build --target node --tag horahora:newer "$context"
  build --target testnet --volume "$wheels:/wheels:ro" --tag horahora-testnet:dev "$context"
}

prepare_service() {
  local earlier=$TMPDIR/earlier packages=$TMPDIR/packages depends suite file
  mkdir -p "$packages" "$TMPDIR/system"
  export DPKG_DEB_COMPRESSOR_TYPE=none
  mv "$(node/debian/package.sh "$programs/horahora" | tail -n 1)" "$packages/newer.deb"

  dpkg-deb --raw-extract "$packages/newer.deb" "$earlier"
  for file in postinst prerm postrm; do git show "$release:node/debian/$file" >"$earlier/DEBIAN/$file"; done
  git show $release:node/debian/horahora.service >"$earlier/usr/lib/systemd/system/horahora.service"
  git show $release:node/debian/horahora.sysusers >"$earlier/usr/lib/sysusers.d/horahora.conf"
  strip -o "$earlier/usr/bin/horahora" "$released"
  sed -i '/^Version:/s/$/~earlier/' "$earlier/DEBIAN/control"
  dpkg-deb --build "$earlier" "$packages/earlier.deb" >/dev/null
  rm -r "$earlier"

  # A new system with the package's dependencies, and without a compiler. libnss-systemd is part of a standard installation.
  depends=$(dpkg-deb --field "$packages/newer.deb" Depends)
  cat >"$TMPDIR/system/Dockerfile" <<END
ARG BASE
FROM \$BASE
RUN apt-get update && apt-get install --yes systemd dbus libnss-systemd sudo curl && apt-get satisfy --yes '$depends'
CMD ["/lib/systemd/systemd"]
END
  base bookworm localhost/debian:bookworm
  podman tag "$trixie" localhost/debian:trixie
  for suite in bookworm trixie; do
    build --build-arg BASE=localhost/debian:$suite --tag systemd:$suite "$TMPDIR/system"
  done
  printf '%s\n' "${offline[@]}" >"$packages/environment"
}

released=${HORAHORA_RELEASED_PROGRAM:-$programs/horahora}
trixie=$(awk '$1 == "FROM" && $NF == "base" { print $2 }' node/Dockerfile)
offline=(HORAHORA_STUN_SERVERS=none HORAHORA_RENDEZVOUS_BOOTSTRAP=127.0.0.1:9 HORAHORA_NO_PORT_MAPPING=true HORAHORA_NO_UPDATES=true)
pins() { grep -oP '"\K[a-z0-9-]+==[^"]+'; }
installer=node/crates/system/src/tools/install.rs
new_tools=$(pins <$installer)
released_tools=$(git show "$(sed -n 's/^commit=//p' testnet/testdata/released/build.sh):$installer" | pins)
film=$(grep -rohP 'scikit-video==[\d.]+' testnet/src)
wheels=$cache/wheels-$(echo "$new_tools $released_tools $film" | sha256sum | cut -c 1-12)

download_wheels
start_engine
base trixie "$trixie"
for test in "${tests[@]}"; do "prepare_$test"; done
podman image prune --force >/dev/null

echo "nameserver 127.0.0.1" >"$TMPDIR/resolv.conf"
mount --bind "$TMPDIR/resolv.conf" /etc/resolv.conf
for test in "${tests[@]}"; do
  unshare --net python3 -B "testnet/tests/containers/$test.py"
done
