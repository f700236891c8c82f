#!/bin/sh
# The command `horahora` of the image, also for `docker exec`. Root prepares the folders and becomes the node's user.
# That user is PUID and PGID, else the owner of the node's data, else 10001. Any other user starts the program directly.
set -eu
program=/usr/local/libexec/horahora
[ "$(id -u)" = 0 ] || exec "$program" "$@"

fail() {
  echo "error: $1" >&2
  exit "$2"
}

# Root may lack the right, for example on NFS or exFAT. The node then names the folder that it cannot write to.
warn() { echo "warning: could not give $1 to user $uid" >&2; }

# Gives the files of user $2 below $1 to the node. $3 is last, so the next start continues an interrupted change.
take_over() {
  echo "Changing the owner of the files in $1 from $2 to $uid:$gid. This can take minutes." >&2
  find -H "$1" -xdev -uid "$2" ! -path "$3" -execdir chown --no-dereference "$uid:$gid" {} + &&
    chown --no-dereference "$uid:$gid" "$3"
}

is_writable() { setpriv --reuid="$uid" --regid="$gid" --groups="$groups" test -w "$1"; }

data=${HORAHORA_DATA_DIR:-/data}
data=${data%/}
key=$data/identity.key
mkdir -p "$data"
owner=$(stat --format=%u:%g "$key" 2>/dev/null || stat --format=%u:%g "$data/")
[ "${owner%:*}" != 0 ] || owner=10001:10001
uid=${PUID:-${owner%:*}}
gid=${PGID:-${owner#*:}}
for id in "$uid" "$gid"; do
  case $id in
    *[!0-9]*) fail "PUID and PGID must be numbers, not \"$id\". The command \`id\` prints those of your user" 78 ;;
  esac
done
[ "$uid" != 0 ] || exec "$program" "$@"

# Keeps the groups of --group-add, and adds those of graphics cards, but not the group of root.
groups=$gid
for group in $(id -G) $(stat --format=%g /dev/dri/renderD* 2>/dev/null || true); do
  [ "$group" = 0 ] || groups=$groups,$group
done
setpriv --reuid="$uid" --regid="$gid" --groups="$groups" true ||
  fail "could not become user $uid. Start the container with --user $uid:$gid, or allow it SETUID and SETGID" 77

# A folder without a node may hold other files, which keep their owner.
if [ -e "$key" ] && [ "$(stat --format=%u:%g "$key")" != "$uid:$gid" ]; then
  take_over "$data" "$(stat --format=%u "$key")" "$key" || warn "$data"
fi
is_writable "$data" || chown "$uid:$gid" "$data" || warn "$data"
[ ! -d "$data/blobs" ] || is_writable "$data/blobs" ||
  take_over "$data/blobs" "$(stat --format=%u "$data/blobs/")" "$data/blobs" || warn "$data/blobs"
if [ "${HORAHORA_TOOLS_DIR:-}" = /tools ] && ! is_writable /tools; then
  take_over /tools "$(stat --format=%u /tools)" /tools || warn /tools
fi
# pip and Deno keep caches in the home folder. They also work without them, as on a read-only file system.
HOME=$(getent passwd horahora | cut -d: -f6)
export HOME
is_writable "$HOME" || chown -R "$uid:$gid" "$HOME" 2>/dev/null || true

# HTTPS needs ports 80 and 443, which the host's network reserves for root.
rights=-all
if setpriv --dump | grep -q '^Capability bounding set:.*net_bind_service'; then
  rights=-all,+net_bind_service
fi
exec setpriv --reuid="$uid" --regid="$gid" --groups="$groups" --no-new-privs \
  --inh-caps="$rights" --ambient-caps="$rights" "$program" "$@"
