# shellcheck shell=bash
# Values and functions of the scripts that pack a release. They run in the top folder of the repository.

version=$(sed -n 's/^version = "\(.*\)"$/\1/p' Cargo.toml)
# The image tag that installations follow. A pre-release such as 1.0.0-rc.1 must not upgrade everybody's database.
followed_tag=latest
[[ $version != *-* ]] || followed_tag=$version
# dpkg sorts only ~ before the end of a version. File names keep the hyphen, because GitHub renames files with a ~.
debian_version=${version/-/'~'}-1
# The folder with the files of the release.
out=target/publish
umask 022
mkdir -p "$out"
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

fail() {
  echo "error: $*" >&2
  exit 1
}

# Checks that the program $1 was built for the architecture $2.
check_architecture() {
  local machine
  case $2 in
    amd64) machine=X86-64 ;;
    arm64) machine=AArch64 ;;
    *) fail "the architecture must be amd64 or arm64, not $2" ;;
  esac
  [[ $(LC_ALL=C readelf --file-header "$1") == *"$machine"* ]] || fail "$1 is not a program for $2"
}

# Writes the program $1 for the architecture $2 into the folder $3, with its documents, completions and licences.
# The program itself writes some of them, so one for another architecture needs qemu-user-static and that architecture's libc.
install_program() {
  local program=$3/bin/horahora share=$3/share strip=x86_64-linux-gnu-strip
  check_architecture "$1" "$2"
  [ "$2" = amd64 ] || strip=aarch64-linux-gnu-strip
  mkdir -p "$3/bin" "$share"/{doc,man/man1,bash-completion/completions,zsh/vendor-completions,fish/vendor_completions.d}
  "$strip" -o "$program" "$1"
  chmod 755 "$program"
  [ "$("$program" --version)" = "horahora $version" ] || fail "$1 does not run on this computer, or is not version $version"
  "$program" man "$share/man/man1" >&2
  gzip -9n "$share"/man/man1/*
  "$program" completions bash >"$share/bash-completion/completions/horahora"
  "$program" completions zsh >"$share/zsh/vendor-completions/_horahora"
  "$program" completions fish >"$share/fish/vendor_completions.d/horahora.fish"
  cp -r --no-preserve=mode docs "$share/doc/horahora"
  node/debian/licences.py "$2" >"$share/doc/horahora/copyright"
}
