# Summarizes the results of `run`. It keeps only the worst row of the rates, because single rows are noisy, and replaces the tables of
# CPU, memory and traffic with the range of their ratios.
/^### / { is_rate = /records per second/ }
is_rate && /^[|] `/ && !/worst: |error/ { next }
/^### CPU/ { is_past_rates = 1 }
!is_past_rates { print; next }
/^### / { table = $2 }

match($0, /(best|worst): [0-9.]+/) {
  split(substr($0, RSTART, RLENGTH), mark, ": ")
  ratio[table, mark[1]] = mark[2]
}

function range(table) {
  if (!((table, "best") in ratio)) { print "resources.awk: no ratios in the table " table >"/dev/stderr"; exit 1 }
  return ratio[table, "best"] " to " ratio[table, "worst"]
}

END {
  print "### CPU, memory and traffic\n"
  print "Over all workloads, kafka-view takes " range("CPU") " times the better peer's CPU per record, and " range("Peak") " times its memory."
  print "Its consumers transfer " range("Bytes") " times the stored bytes."
}
