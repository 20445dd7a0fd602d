# Returns a measurement with two significant digits. Further digits would be noise.
function rounded(figure,    nearest) {
  nearest = sprintf("%.1e", figure) + 0
  return sprintf(nearest >= 10 ? "%d" : "%#.2g", nearest)
}
