# Prints the table of a cold start and the next wake. The input is `tcpdump -ntv` of the sensor's DNS and TCP packets.
#
# A DNS query starts a wake. A round trip starts when the sensor sends more than an acknowledgement, after it has received more than
# one. TLS hides the requests, so their order identifies them.

# Each packet has two lines, and the first ends with its length.
/^IP / { packet_len = $NF + 0; next }

{
  is_sent = $1 ~ /^10\.0\.2\.15\./
  is_acknowledgement = /Flags \[[.R]+\].* length 0$/
  if ($3 ~ /\.53:$/) {
    wake++
    is_waiting = 0
  }
  if (!is_acknowledgement) {
    if (is_sent && !is_waiting) round_trips[wake]++
    is_waiting = is_sent
  }
  packets[wake, round_trips[wake]]++
  bytes[wake, round_trips[wake]] += packet_len
}

# Sums up a wake's round trips from `first` to `last`.
function cell(wake, first, last,    i, packet_sum, byte_sum) {
  for (i = first; i <= last; i++) {
    packet_sum += packets[wake, i]
    byte_sum += bytes[wake, i]
  }
  if (byte_sum >= 1000) byte_sum = sprintf("%d,%03d", byte_sum / 1000, byte_sum % 1000)
  return (last - first + 1) " | " packet_sum " | " byte_sum
}

function row(step, cold, warm) { print "| " step " | " cold " | " warm " |" }

END {
  if (wake != 2 || round_trips[1] != 9 || round_trips[2] != 8) {
    printf "expected 2 wakes of 9 and 8 round trips, but found %d of %d and %d\n", wake, round_trips[1], round_trips[2] >"/dev/stderr"
    exit 1
  }
  print "\n| step | cold start: round trips | packets | bytes | RAM kept: round trips | packets | bytes |"
  print "|---|--:|--:|--:|--:|--:|--:|"
  row("DNS", cell(1, 1, 1), cell(2, 1, 1))
  row("TCP's handshake", cell(1, 2, 2), cell(2, 2, 2))
  row("TLS: the key exchange and the certificates", cell(1, 3, 3), cell(2, 3, 3))
  row("TLS: Finished and a session ticket, with the first request", cell(1, 4, 4), cell(2, 4, 4))
  row("SASL, after the first request", cell(1, 5, 6), cell(2, 5, 5))
  row("Kafka: Metadata, a cold start's InitProducerId, and Produce", cell(1, 7, 8), cell(2, 6, 7))
  row("**from DNS to the confirmed record**", cell(1, 1, 8), cell(2, 1, 7))
  row("`disconnect`", cell(1, 9, 9), cell(2, 8, 8))
}
