# Nodes may be down, so only those are asked that a step needs.
look() { :; }
all_answer() { :; }
watching() { limited "$@" </dev/null; }
