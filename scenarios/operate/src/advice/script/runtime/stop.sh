# ---- What a script does when it ends early. ----

# The nodes that the present step has as barred or pinned.
marked() { for word in $(meant); do echo "$word"; done | sed -n "s/^$1://p"; }

# A restart ends the bar, so a node that is down has none.
may_be_barred() {
  ! setting cluster-replica-no-failover no && ! found 'Connection refused'
}
unbar() { is_master_or_in_sync && send CONFIG SET cluster-replica-no-failover no; }
has_successor() { read -r _ _ _ process <"$progress" && [ "$process" != $$ ]; }
# It outlives the script, for a day at most. A second start takes over from it.
unbar_later() {
  exec </dev/null >/dev/null 2>&1
  trap - TERM
  end=$(($(date +%s) + 86400))
  while [ "$(date +%s)" -lt "$end" ] && ! has_successor && may_be_barred && ! unbar
  do sleep 1; done
}

# A replica in sync has the data of its master, and must not stay barred.
release() {
  may_be_barred || return 0
  if [ "$mode" = --check ]; then
    say "$node may be barred from elections. A start without --check ends that."
  elif unbar; then
    say "$node is in sync, and may be elected again."
  else
    unbar_later &
    say "$node is still barred from elections, and may lack its master's" \
      'data. If that master is down, force no failover to it. Process' \
      "$! stays in the background until $node is in sync, and then sends it" \
      'CONFIG SET cluster-replica-no-failover no.'
  fi
}

list_nodes() {
  say "$finished of $steps steps are done. The nodes now:"
  for node in $nodes; do
    ask INFO
    lack=''
    ! found '^role:master' || ! found '^connected_slaves:0' || lack='(no replica)'
    only '^(role|master_(host|port|link_status)|db[0-9]+):'
    say "  $node: $(printf %s "${reply:-no answer}" | cut -d, -f1 |
      sed 's/^master_//' | tr '\n' ' ')$lack"
  done
}

stop() {
  # No second signal may end the script before it has released the replicas.
  trap '' INT TERM HUP QUIT
  trap : PIPE
  exec >&2
  seconds=5
  [ -z "$job" ] || kill "$job" 2>/dev/null
  say "STOPPED. $1"
  if [ "$begun" = 0 ]; then
    say 'Nothing was changed. Remove the cause, or rehearse the running' \
      'cluster again for a plan that fits.'
    exit 2
  fi
  for node in $(marked barred); do release; done
  trap - INT TERM HUP QUIT
  pinned=$(marked pinned | paste -s -d ' ' -)
  [ -z "$pinned" ] || say 'The remaining moves need' \
    "cluster-allow-replica-migration no on $pinned. If you do not go on, set" \
    'it to yes there.'
  list_nodes
  again=$0
  [ -z "$(seen_as event)" ] || again="$0 --accept"
  say "To go on: remove the cause, and start $again. If roles have changed" \
    "by themselves, delete $progress and rehearse again."
  way_back
  exit 1
}
back() { [ "$begun" -lt "$1" ] || say "To undo change $2: $3"; }
