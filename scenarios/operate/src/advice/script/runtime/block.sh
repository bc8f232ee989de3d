# A block keeps no progress, and skips no step.
is_due() { :; }
note_start() { :; }
note_end() { :; }
has_result() { false; }
# An empty line at the end of the paste must not count.
confirm() {
  by_hand "$@" 'Then type yes.'
  reply='a confirmation needs a terminal'
  while read -r typed </dev/tty; do [ "$typed" != yes ] || return 0; done
  return 1
}
failed() { stop "Step $label failed: ${reply:-no reply, or see above}"; }
stop() {
  say "STOPPED. $1"
  say 'No later line has run. Ask redrill again for new commands.'
  exit 1
}
