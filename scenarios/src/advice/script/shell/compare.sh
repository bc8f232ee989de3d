compare() {
  copies 2>&1 </dev/null | tr -d '\r' | awk -F '[:=,]' '
    /^role:/ { n++ }
    /^loading:1/ { loads = 1 }
    /^master_replid:/ { id[n] = $2 }
    /^db[0-9]+:/ { keys[n] += $3 }
    END {
      if (n != 2 || loads) print "a node loads, or does not answer"
      else if (keys[2] < 0.9 * keys[1])
        print "only", keys[2] + 0, "keys there, but", keys[1], "here"
      else if (keys[1] && id[1] != id[2])
        print "enough keys, but the two are not in sync"
      else print "a copy"
    }'
}
