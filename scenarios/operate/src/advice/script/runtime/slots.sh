# ---- Moves slots with their keys. After each command, clients reach every key
# that they reached before. So it can be stopped and started again at any time.

# move_slots SOURCE SLOTS: to $target.
move_slots() {
  giver=$1 seconds=$call_seconds
  shift
  id_of "$giver" && giver_id=$id && id_of "$target" && target_id=$id || return
  for slot in $(each_slot '' "$@"); do
    on "$target" owns "$slot"
    case $? in 1) empty_slot || return ;; 2) return 1 ;; esac
    on "$target" send CLUSTER SETSLOT "$slot" NODE "$target_id" || return
    on "$giver" send CLUSTER SETSLOT "$slot" NODE "$target_id" ||
      found 'only with (masters|primaries)' || return
  done
}
# The source deletes what it still has when the target takes the slot. With its
# mark, it creates no key there. Valkey 9 has several databases.
empty_slot() {
  on "$giver" owns "$slot" ||
    { reply="$giver does not own slot $slot, or does not answer."; return 1; }
  find_route &&
    on "$target" send CLUSTER SETSLOT "$slot" IMPORTING "$giver_id" &&
    on "$giver" send CLUSTER SETSLOT "$slot" MIGRATING "$target_id" &&
    info || return
  for db in $(printf '%s\n' "$reply" | sed -n 's/^db\([0-9]*\):.*/\1/p'); do
    move_keys || return
  done
  on "$giver" has_mark "->-$target_id" && on "$target" has_mark "-<-$giver_id"
}
has_mark() {
  table || return
  found " myself,master.* \[$slot$1" ||
    refute "$node has lost its mark on slot $slot meanwhile."
}
# Sets $route to the address of the target as the source knows it, and $login
# to what lets the source in there. In a pod, only the server has the password.
find_route() {
  on "$giver" table || return
  route=$(printf '%s\n' "$reply" |
    sed -n "s/^$target_id \([^ @][^ @]*\):\([0-9]*\)@.*/\1 \2/p")
  [ -n "$route" ] || refute "$giver knows no address of $target." || return
  secret=${REDISCLI_AUTH:-${VALKEYCLI_AUTH-}} reply=default login=''
  if [ -n "$secret" ]; then
    on "$target" ask ACL WHOAMI
    found '^[^ ]+$' && ! found ' ' || return
  elif on "$target" value requirepass; then
    secret=$value
  fi
  [ -z "$secret" ] ||
    login="AUTH2 $(escaped "${reply:-default}") $(escaped "$secret")"
}
escaped() {
  printf '"%s"' "$(printf %s "$1" | od -An -v -tx1 | tr -d ' \n' |
    sed 's/../\\x&/g')"
}
# Sends its input to $node. With --no-raw, redis-cli quotes any bytes in the way
# in which it reads them. An unknown command would repeat the password.
converse() {
  { [ "$db" = 0 ] || echo "SELECT $db"; cat; } | cli "$node" --no-raw 2>&1 |
    tr -d '\r' | sed -e '/^(error)/s/, with args.*//' -e '/^([0-9.]*s)$/d' |
    awk -v db="$db" 'db == 0 || NR > 1 || $0 != "OK"'
}
# Ten keys at a time, because both nodes do nothing else during a MIGRATE.
move_keys() {
  replace='' last_round=''
  while :; do
    look
    node=$giver
    reply=$(echo "CLUSTER GETKEYSINSLOT $slot 1000" | converse)
    [ "$reply" != '(empty array)' ] || return 0
    key_names=$(printf '%s\n' "$reply" | sed -n 's/^ *[0-9]*) //p')
    [ -n "$key_names" ] || return 1
    [ "$key_names$replace" != "$last_round" ] ||
      refute "Some keys of slot $slot do not leave $giver." || return
    last_round=$key_names$replace seconds=$limit
    has_room || return
    [ -z "$replace" ] || on "$target" save_twins || return
    node=$giver
    reply=$(printf '%s\n' "$key_names" | paste -d ' ' - - - - - - - - - - |
      while read -r some; do
        printf '%s\n' "MIGRATE $route \"\" $db 60000 $replace $login KEYS $some"
      done | converse | sort -u)
    replace='' seconds=$call_seconds
    ! found BUSYKEY || replace=REPLACE
    ! found 'NOAUTH|WRONGPASS' || refute "$target does not let $giver in." \
      'Export your password as REDISCLI_AUTH.' || return
    reply=$(printf '%s\n' "$reply" | grep -Ev '^(OK|NOKEY)$|BUSYKEY' || :)
    [ -z "$reply" ] || return 1
  done
}
# For $key_names. At its maxmemory, the target would evict keys of any slot, or
# refuse all writes. It holds a key three times meanwhile: as a command, as a
# value, and for its replicas. The source answers ASK for a key that has expired.
has_room() {
  [ "${ACCEPT_EVICTION-}" != yes ] || return 0
  on "$target" info || return
  found '^maxmemory:[1-9]' || return 0
  room=$(printf '%s\n' "$reply" | awk -F : '
    $1 == "maxmemory" || $1 == "mem_not_counted_for_evict" { room += $2 }
    $1 == "used_memory" { room -= $2 }
    END { printf "%.0f", room }')
  node=$giver
  reply=$(printf '%s\n' "$key_names" | sed 's/.*/MEMORY USAGE & SAMPLES 0/' |
    converse | awk '$1 == "(integer)" { sum += $2; next }
      $0 != "(nil)" && $2 != "ASK" { error = $0 }
      END { if (error) print error; else printf "%.0f", 3 * sum }')
  if found '^[0-9]+$'; then
    [ "$reply" -gt "$room" ] || return 0
    reply="They need $((reply - room)) bytes more."
  else
    reply="Their size is unknown: $reply."
  fi
  refute "$target may have no room below its maxmemory for the next keys of" \
    "slot $slot. $reply Raise maxmemory there and on its replicas. If it is" \
    'a cache that may evict keys, set ACCEPT_EVICTION=yes.'
}
# Clients have used the value on the source, so that one stays.
save_twins() {
  twins=$PWD/replaced-in-slot-$slot.txt
  reply=$(umask 077
    { printf '%s\n' "$key_names" ''
      printf '%s\n' "$key_names" | awk '{ print "ASKING"; print "DUMP", $0 }' |
        converse
    } | awk -v db="$db" -v file="$twins" '
      !names { if ($0 == "") names = NR - 1; else name[NR] = $0; next }
      $0 == "OK" { next }
      $0 == "(nil)" { got++; next }
      /^".*"$/ {
        print "SELECT " db "\nRESTORE " name[++got] " 0 " $0 >>file
        saved++
        next
      }
      { error = $0; exit }
      END { print (got == names && !(saved && close(file)) ? saved + 0 : error) }
    ' 2>&1)
  found '^[0-9]+$' ||
    refute "Cannot save the keys that both nodes have. $reply" || return
  [ "$reply" = 0 ] || say "  Keys on both nodes: $reply. They keep the value" \
    "that clients see. The other one is saved in $twins"
}
