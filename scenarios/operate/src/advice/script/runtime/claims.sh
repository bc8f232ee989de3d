# ---- What the conditions say, for people. Each completes "Checking that". ----

# claim NODE 'CONDITION, CONDITION'. Call it in a subshell.
claim() {
  rest=$2, text=''
  while [ -n "$rest" ]; do
    node=$1 condition=${rest%%,*} rest=${rest#*,}
    text="${text:+$text, and that }$(says $condition)"
  done
  echo "$text"
}
says() { what=$1; shift; "says_$what" "$@"; }
slots() {
  case $#:$1 in
    1:*-*) echo "slots $1" ;;
    1:*) echo "slot $1" ;;
    *) echo "$# ranges of slots, from $1 on" ;;
  esac
}

says_on() { node=$1; shift; says "$@"; }
says_answers() { echo "$node answers"; }
says_runs() { echo "$node runs"; }
says_has_id() { echo "$node is the node that redrill saw"; }
says_has() {
  case $1 in
    loading:0) echo "$node has loaded its files" ;;
    aof_enabled:1) echo "$node has appendonly yes" ;;
    aof_enabled:0) echo "$node has appendonly no" ;;
  esac
}
says_is_master() { echo "$node is a master"; }
says_in_sync() { echo "$node is in sync with its master"; }
says_aof_is_written() { echo "$node has written its append-only file"; }
says_loaded_with() { echo "$node has started with appendonly $1"; }
says_loaded_like() { echo "$node has started with the appendonly of $1"; }
says_sees() {
  case $1 in
    cluster_state:ok) echo "$node sees the cluster as up" ;;
    cluster_known_nodes:1) echo "$node knows no other node" ;;
    cluster_size:*) echo "$node sees ${1#*:} masters with slots" ;;
  esac
}
says_setting() { echo "$node has $1 \"$(shift; echo "$*")\""; }
says_pod_is_ready() { echo "the pod $node is ready"; }
says_follows() { echo "$node is a replica of $1"; }
says_knows() { echo "$node knows $1"; }
says_forgot() { echo "$node has forgotten $2"; }
says_lost_contact() { echo "$node does not reach $2"; }
says_sees_down() { echo "$node sees $2 as down"; }
says_not_heard_since() { echo "$2 has not answered $node again"; }
says_no_open_slots() { echo "$node has no open slot"; }
says_has_closed() { echo "$node has closed $(slots "$@")"; }
says_owner_is_gone() { echo "$node reaches no other owner of slot $1"; }
says_owner_runs() { echo "$node reaches the owner of slot $1"; }
says_owns() { echo "$node owns $(slots "$@")"; }
says_sees_owner() { echo "$node still lists $3 as the owner of slot $1"; }
says_has_position() { echo "$node has the copy that redrill saw, at offset $2"; }
says_is_not_beyond() { echo "$node has no write after offset $2"; }
says_copied_by() { echo "$1 has a copy of the keys of $node"; }
says_keys_are_on() { echo "$1 has about as many keys as $node"; }
says_has_keys() { echo "$node has keys in $(slots "$@")"; }
says_may_have_keys() { says_has_keys "$@"; }
says_has_keys_for() { echo "$node has keys for its replica $1"; }
says_has_no_keys() { echo "$node has no key in $(slots "$@")"; }
says_has_no_more_keys_than() { says_keys_are_on "$1"; }
