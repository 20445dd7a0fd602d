package main

import (
	"fmt"
	"math"
	"strconv"
)

// grouped writes a number with commas between its thousands.
func grouped(number int) string {
	if number < 1000 {
		return fmt.Sprint(number)
	}
	return fmt.Sprintf("%s,%03d", grouped(number/1000), number%1000)
}

// rounded writes a measurement with two significant digits. Further digits would be noise.
func rounded(figure float64) string {
	if figure <= 0 || math.IsInf(figure, 0) || math.IsNaN(figure) {
		return fmt.Sprint(figure)
	}
	figure = must(strconv.ParseFloat(fmt.Sprintf("%.1e", figure), 64))
	if figure >= 10 {
		return grouped(int(figure))
	}
	return fmt.Sprintf("%#.2g", figure)
}
