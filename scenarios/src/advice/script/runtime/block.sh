# A block keeps no progress, and skips no step.
is_due() { :; }
note_start() { :; }
note_end() { :; }
has_result() { false; }
confirm() {
  by_hand "$* Then press Enter."
  reply='a confirmation needs a terminal'
  read -r _ </dev/tty
}
failed() { stop "Step $label failed: ${reply:-no reply, or see above}"; }
stop() {
  say "STOPPED. $1"
  say 'No later line has run. Ask redrill again for new commands.'
  exit 1
}
