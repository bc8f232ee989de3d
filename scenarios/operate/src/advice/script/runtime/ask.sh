say() { printf '%s\n' "$*" | fold -s -w 80; }
refuse() { say "STOPPED. $1" >&2; exit 2; }
needs() { [ -n "$2" ] || missing=$(printf '%s\n  %s' "$missing" "$1: $3"); }

prepare() {
  set -fu
  reply=${PATIENCE:-20} final='' missing=''
  found '^[1-9][0-9]*$' || refuse 'PATIENCE must be a number of seconds.'
  call_seconds=$((reply < 20 ? reply : 20))
  seconds=$call_seconds
  timeout=$(command -v timeout || command -v gtimeout || echo by_perl)
  variables
  [ -z "$missing" ] || refuse "Export these variables first:$missing"
}

# No program runs for longer than $seconds, even if a node hangs.
limited() { "$timeout" "$seconds" "$@"; }
kubectl() { limited kubectl "$@"; }
# macOS has no timeout.
by_perl() {
  perl -e '$limit = shift; $pid = fork; $pid or exec @ARGV or exit 1;
    $SIG{ALRM} = sub { kill 9, $pid }; alarm $limit;
    wait; exit($? > 0)' "$@"
}

# ask COMMAND: sends it to $node, and sets $reply. It looks up id:NODE and
# address:NODE. That loop would take bash minutes for thousands of slots.
ask() {
  case " $*" in *' CONFIG'* | *' id:'* | *' address:'*)
    for word; do
      shift
      case $word in
        CONFIG) set -- "$@" "$config" ;;
        id:*) id_of "${word#*:}" || return; set -- "$@" "$id" ;;
        address:*) set -- "$@" $(address "${word#*:}") ;;
        *) set -- "$@" "$word" ;;
      esac
    done
  esac
  reply=$(cli "$node" "$@" 2>&1 </dev/null | tr -d '\r')
}
id_of() {
  id=$(known_id "$1")
  [ -z "$id" ] || return 0
  reply=$(cli "$1" CLUSTER MYID 2>&1 </dev/null)
  id=$(printf '%s\n' "$reply" | grep -E '^[0-9a-f]{40}$') ||
    { node=$1; return 2; }
}
found() { printf '%s\n' "$reply" | grep -Eq -e "$1"; }
# Shortens the reply to the lines with a pattern. An error stays as it is.
only() {
  ! found "$1" || reply=$(printf '%s\n' "$reply" | grep -E -e "$1")
}
field() { printf '%s\n' "$reply" | sed -n "s/^$1://p"; }
