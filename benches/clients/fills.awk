# Turns the tables of `run links` into one table, with a column for each link. It keeps the lines about the targets.
BEGIN { FS = " *[|] *" }

/^[|] [*]*`/ {
  name = $2
  gsub(/[*`]/, "", name)
  split(name, part, "/")
  link = part[1]
  client = part[2] "/" part[3]
  if (!(link in has_link)) { has_link[link]; links[++link_count] = link }
  if (!(client in has_client)) { has_client[client]; clients[++client_count] = client }
  cell = $3
  if ($4 ~ /^[0-9]/) cell = cell " (" $4 ")"
  if ($7 ~ /^[1-9]/) cell = cell " †"
  cells[client, link] = cell
  next
}

/^[^|#]/ { verdict = verdict (/^-/ && !has_misses++ ? "\n" : "") $0 "\n" }

END {
  printf "\n| client |"
  for (i = 1; i <= link_count; i++) printf " `%s` |", links[i]
  printf "\n|---|"
  for (i = 1; i <= link_count; i++) printf "--:|"
  for (row = 1; row <= client_count; row++) {
    printf (clients[row] ~ /^kafka-view/ ? "\n| **%s** |" : "\n| %s |"), clients[row]
    for (i = 1; i <= link_count; i++) printf " %s |", cells[clients[row], links[i]]
  }
  printf "\n\n%s", verdict
}
