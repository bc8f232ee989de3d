#!/bin/sh
# Prints one line about the files of a node, for `redrill incident`. It only
# reads, and prints no key and no value.
#
#   sh look.sh DATA_FOLDER >>files.txt
#   ssh HOST sh -s DATA_FOLDER <look.sh >>files.txt
#
# If a folder has the files of several nodes, or backups, name those of one node:
#
#   sh look.sh nodes-7000.conf dump-7000.rdb appendonlydir-7000 >>files.txt

set -u
stop() { printf 'STOPPED. %s\n' "$1" | fold -s -w 80 >&2; exit 2; }
[ $# -gt 0 ] || stop 'Give the data folder of the node: sh look.sh DATA_FOLDER'

id='' slot='' snapshot='' base='' aof_time='' aof_bytes=0 manifests=0
several() { stop "There are several $1. Name the files of one node instead."; }

add() {
  [ -f "$1" ] || return 0
  case ${1##*/} in
    temp-*) return 0 ;;
    *.conf | *.rdb | *.aof | *.manifest) [ -r "$1" ] || stop "Cannot read $1." ;;
  esac
  case $1 in
    *.conf)
      own=$(sed -n 's/^\([0-9a-f]\{40\}\) [^ ]* myself.*/\1/p' "$1")
      [ -z "$own" ] || [ -z "$id" ] || several 'files with a node id'
      [ -z "$own" ] ||
        slot=$(awk '$3 ~ /^myself/ && $9 ~ /^[0-9]/ { print $9 + 0 }' "$1")
      id=${own:-$id} ;;
    *.manifest) [ $((manifests += 1)) = 1 ] || several 'append-only files' ;;
    *.base.rdb) [ -z "$base" ] || several 'base files'; base=$1; changed "$1" ;;
    *.aof) aof_bytes=$((aof_bytes + $(wc -c <"$1"))); changed "$1" ;;
    *.rdb) [ -z "$snapshot" ] || several snapshots; snapshot=$1 ;;
  esac
}

changed() {
  time=$(date -r "$1" +%s) || stop "Cannot read the time of $1."
  [ "$time" -le "${aof_time:-0}" ] || aof_time=$time
}

# summary NAME FILE. The program reads all of the file, which takes as long as
# a start. We do not call redis-check-aof: it refuses files that servers load.
summary() {
  for check in valkey-check-rdb redis-check-rdb; do
    "$check" "$2" 2>/dev/null </dev/null | awk -F "'" -v name="$1" '
      /AUX FIELD ctime / { fields = fields " " name "-time=" $2 }
      /AUX FIELD repl-id / { fields = fields " " name "-id=" $2 }
      /AUX FIELD repl-offset / { fields = fields " " name "-offset=" $2 }
      /^\[info\] [0-9]+ keys read/ { split($0, word, " "); keys = word[2] }
      /RDB looks OK/ { is_whole = 1 }
      END { if (!is_whole) exit 1; printf " %s-keys=%s%s", name, keys, fields }' &&
      return
  done
  printf ' %s=unreadable' "$1"
}

for path; do
  [ -e "$path" ] || stop "$path does not exist."
  add "$path"
  [ -d "$path" ] || continue
  { [ -r "$path" ] && [ -x "$path" ]; } || stop "Cannot read the folder $path."
  for entry in "$path"/*; do
    add "$entry"
    [ -d "$entry" ] || continue
    case $entry in
      */lost+found) continue ;;
      *) [ -r "$entry" ] || stop "Cannot read the folder $entry." ;;
    esac
    # A server loads no other file in a folder, such as a backup.
    for manifest in "$entry"/*.manifest; do
      [ -f "$manifest" ] || continue
      add "$manifest"
      while read -r word file _ _ _ kind; do
        { [ "$word" = file ] && [ "$kind" != h ]; } || continue
        [ -f "$entry/$file" ] || stop "$manifest names $file, which is missing."
        add "$entry/$file"
      done <"$manifest"
    done
  done
done

[ -n "$id" ] || [ -z "$snapshot$aof_time" ] || stop "No nodes.conf is there, \
but data files are. If it is elsewhere, name it too. If it is lost, save these \
files, start the node, and give redrill its address too."
[ -n "$id" ] || stop "No nodes.conf is there, and no data file. If that is the \
right folder, give redrill --gone NODE."
[ -z "$snapshot$base" ] || command -v valkey-check-rdb >/dev/null ||
  command -v redis-check-rdb >/dev/null ||
  stop 'This needs redis-check-rdb or valkey-check-rdb, which come with the server.'

line="redrill-files $id at=$(date +%s)${slot:+ slot=$slot}"
[ -z "$snapshot" ] || line=$line$(summary snapshot "$snapshot")
[ -z "$base" ] || line=$line$(summary base "$base")
[ -z "$aof_time" ] || line="$line aof-time=$aof_time aof-bytes=$aof_bytes"
echo "$line end"
