# ---- Conditions on $node that only the facts of a plan have. ----

is_master_or_in_sync() { is_master || in_sync; }
has_config_file() { has 'config_file:.+'; }
# has_own_files NODES: they share a host. Two with the same process id or the
# same nodes.conf are in different containers, where one path is two files.
has_own_files() {
  files=''
  for node; do
    value dir && folder=$value && value cluster-config-file && info || return
    files=$(printf '%s\n' "$files" "node:$node" "$reply" "folder:$folder" \
      "state_file:$value")
  done
  reply=$(printf '%s\n' "$files" | awk -F: '
    { text = substr($0, length($1) + 2) }
    $1 == "node" { name[++n] = text }
    { of[n, $1] = text }
    function same(key) { return of[a, key] != "" && of[a, key] == of[b, key] }
    END {
      for (a = 1; a <= n; a++) for (b = a + 1; b <= n; b++)
        if (same("config_file") && !same("process_id") &&
          !(same("folder") && same("state_file")))
          print name[a], "and", name[b], "share", of[a, "config_file"] "."
    }' | head -n 1)
  [ -z "$reply" ] && return
  reply="$reply CONFIG REWRITE would give both the settings and the id of one.\
 Rehearse again with --set operations.config-file=read-only."
  return 1
}
takes_password() {
  reply=$(printf %s "${PASSWORD_1:?}" |
    cli "$node" -x AUTH "$(master_user || echo default)" 2>&1)
  expect '^(OK|WRONGPASS)' '^OK'
}
can_log_in_as() {
  value masterauth || return
  [ -z "$value" ] || return 0
  on "$1" value masterauth || return
  reply='no masterauth, so it could not sync after a failover'
  [ -z "$value" ]
}
# may COMMAND: the node does not deny it. A node without ACL DRYRUN, as before
# Redis 7, denies nothing in advance, and the script says so.
may() {
  ask ACL WHOAMI
  ask ACL DRYRUN "${reply##*[[:space:]]}" "$@"
  if found '^(NOPERM|ERR)' && ! found '^ERR max number'; then
    are_rights_open=yes
  else
    expect '^OK|no permissions' '^OK'
  fi
}

says_is_master_or_in_sync() { echo "$node is a master, or in sync with one"; }
says_has_config_file() { echo "$node has a config file"; }
says_has_own_files() { echo "the nodes on the host of $node share no config file"; }
says_takes_password() { echo "$node accepts the password in PASSWORD_1"; }
says_can_log_in_as() { echo "$node could log in to its replica $1"; }
says_may() { echo "your user may send $1 ${2-} to $node"; }
