# Turns the samples of `run`, sorted by value, into Markdown tables. Exits with 1 if the gateway misses a target.

{ samples[$1, $2, ++count[$1, $2]] = $3 }

function median(name, figure) {
  return samples[name, figure, int((count[name, figure] + 1) / 2)]
}

# Returns 0 unless there are samples and all of them are positive.
function geometric_mean(name, figure,    i, sum) {
  if (!count[name, figure] || samples[name, figure, 1] <= 0) return 0
  for (i = 1; i <= count[name, figure]; i++) sum += log(samples[name, figure, i])
  return exp(sum / count[name, figure])
}

function cell(name, figure) {
  return count[name, figure] ? " " rounded(median(name, figure)) " |" : " |"
}

function work(name, figure) {
  return cell(name, figure) cell(name, figure "-cpu")
}

function target(what, value, limit) {
  if (value == "") {
    print "MISSED: " what " was not measured" >"/dev/stderr"
    missed = 1
    return
  }
  printf "%s: %s is %.2f, limit %.2f\n", (value < limit ? "met" : "MISSED"), what, value, limit >"/dev/stderr"
  if (value >= limit) missed = 1
}

# The machine's speed drifts from round to round. That cancels out in a ratio of geometric means, whereas two medians can come
# from different rounds.
function ratio(mode, figure, other,    ours, theirs) {
  ours = geometric_mean("gateway-" mode, figure)
  theirs = geometric_mean(other "-" mode, figure)
  return ours > 0 && theirs > 0 ? ours / theirs : ""
}

# A comparison with a peer has no target.
function show_ratio(mode, figure, peer,    value) {
  value = ratio(mode, figure, peer)
  if (value != "") printf "%s %s relative to %s is %.2f\n", mode, figure, peer, value >"/dev/stderr"
}

END {
  title["gateway"] = "**gateway**"; title["baseline"] = "gateway, " baseline; title["direct"] = "no proxy"
  title["relay"] = "plain copier"; title["tap"] = "`tap`"
  title["shotover"] = "Shotover 0.7.4"; title["kroxylicious"] = "Kroxylicious 0.12"
  title["plain"] = "plaintext"; title["tls"] = "TLS"; title["tenant"] = "tenant"

  large = "| listener | proxy | produce, MB/s | CPU s/GB | fetch, MB/s | CPU s/GB | MB idle | MB peak |\n|---|---|--:|--:|--:|--:|--:|--:|\n"
  small = "| proxy | 200-byte requests, MB/s | CPU s/GB | latency p50, µs | p99 | MB with 1,000 connections |\n|---|--:|--:|--:|--:|--:|\n"
  rows = split(names, row)
  for (i = 1; i <= rows; i++) {
    name = row[i]; split(name, part, "-"); proxy = part[1]; mode = part[2]
    large = large "| " title[mode] " | " title[proxy] " |" work(name, "produce") work(name, "fetch")
    large = large cell(name, "idle") cell(name, "peak") "\n"
    if (mode != "plain") continue
    small = small "| " title[proxy] " |" work(name, "small") cell(name, "p50") cell(name, "p99")
    small = small (proxy == "direct" || count[name, "connections"] ? cell(name, "connections") : " fails |") "\n"
  }
  printf "%s\n%s", large, small

  split("produce-cpu fetch-cpu small-cpu", figures)
  for (i = 1; i <= 3; i++) {
    if (count["baseline-plain", figures[i]]) {
      target("plain " figures[i] " relative to baseline", ratio("plain", figures[i], "baseline"), 1.1)
    }
    show_ratio("plain", figures[i], "shotover")
    show_ratio("tls", figures[i], "shotover")
  }
  # Most of the resident set is mapped code, which varies by about 1 MB between starts.
  target("idle resident memory in MB", median("gateway-plain", "idle"), 7.5)
  target("idle anonymous memory in MB", median("gateway-plain", "idle-anonymous"), 1)
  exit missed
}
