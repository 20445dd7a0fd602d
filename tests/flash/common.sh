# shellcheck shell=bash disable=SC2154
# Shared by the scripts that measure sizes. They run two folders below the root, and set $page (their table) and $script.

fail() { echo "$script: $*" >&2; exit 1; }

# shellcheck source=.ci/toolchain
. ../../.ci/toolchain

# Prints the size of .text and .rodata, without the mem* functions, which every program has.
flash() { # ELF
  local all mem=0 size
  all=$(arm-none-eabi-size -A "$1" | awk '$1 == ".text" || $1 == ".rodata" { sum += $2 } END { print sum }')
  while read -r size; do mem=$((mem + 16#$size)); done < <(
    arm-none-eabi-nm -S -C "$1" |
      awk '$4 ~ /^(compiler_builtins::mem::|__aeabi_mem|mem(cpy|move|set|cmp)$)/ && !seen[$1]++ { print $2 }')
  echo $((all - mem))
}

# Compares every number in a table with the row of the same name in the page.
compare() { # TABLE
  awk -v script="$script" '
    !/^\|/ || /^\|-/ { next }
    { n = split($0, cell, / *[|] */) }
    NR == FNR { for (i = 3; i < n; i++) was[cell[2], i] = cell[i] + 0; next }
    {
      for (i = 3; i < n; i++) {
        if (cell[i] !~ /^[0-9]/) continue
        if (!((cell[2], i) in was)) { print cell[2] " is not in the table"; bad = 1; break }
        before = was[cell[2], i]
        if (before == cell[i] + 0) continue
        grown = before ? 100 * (cell[i] - before) / before : 100
        printf "%s: %s, was %s: %+.1f %%\n", cell[2], cell[i], before, grown
        if (grown > 3) bad = 1
      }
    }
    END {
      if (!bad) exit 0
      print "A number grew by over 3 %, or is new. Fix it, or run " script " update and give the reason in the commit."
      exit 1
    }' "../../$page" "$1"
  echo "compared with $page"
}
