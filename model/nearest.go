package model

import "strings"

const (
	// mostSlips is the maximum number of letters by which a misspelled name may differ.
	mostSlips = 2
	// longestWord limits the length of compared names: they are untrusted input, and there may be
	// thousands.
	longestWord = 64
)

// Nearest returns the candidate that an unknown word probably means, or "".
func Nearest(word string, candidates []string) string {
	if near, distance := nearestFirst(word, candidates); len(near) > 0 && distance <= mostSlips {
		return near[0]
	}
	return ""
}

// Suggestion returns a suffix for the message about an unknown word: the candidate that was
// probably meant, or "".
func Suggestion(word string, candidates []string) string {
	if near := Nearest(word, candidates); near != "" {
		return ", did you mean " + near + "?"
	}
	return ""
}

// KnownNames lists the existing names for a message about an unknown word. Names with a similar
// spelling come first.
func KnownNames(word string, names []string) string {
	near, _ := nearestFirst(word, names)
	return NameList(near)
}

// nearestFirst sorts names stably by their distance from word. It also returns the distance of the
// first name.
func nearestFirst(word string, names []string) (ordered []string, distance int) {
	var at [mostSlips + 2][]string
	word = plainName(word)
	for _, name := range names {
		d := slips(word, plainName(name))
		at[d] = append(at[d], name)
	}
	distance = -1
	for d, found := range at {
		if distance < 0 && len(found) > 0 {
			distance = d
		}
		ordered = append(ordered, found...)
	}
	return ordered, distance
}

// plainName normalizes the style of a name, so that targetEnvs equals target_envs.
func plainName(name string) string {
	return strings.ToLower(strings.ReplaceAll(strings.ReplaceAll(name, "_", ""), "-", ""))
}

// slips returns the edit distance between a and b in bytes (insertions, deletions and
// replacements), capped at mostSlips+1.
func slips(a, b string) int {
	const far = mostSlips + 1
	if max(len(a), len(b)) > longestWord || len(a)-len(b) > mostSlips || len(b)-len(a) > mostSlips {
		return far
	}
	// row[j] is the distance between the letters of a so far and the first j of b. Only those
	// near the diagonal can be small enough.
	var row [longestWord + 1]int
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		first := max(0, i-mostSlips)
		diagonal := row[first]
		row[first] = far
		if first == 0 {
			row[0] = i + 1
		}
		for j := first; j < min(len(b), i+mostSlips+1); j++ {
			cost := diagonal
			if a[i] != b[j] {
				cost++
			}
			diagonal = row[j+1]
			row[j+1] = min(cost, row[j]+1, row[j+1]+1)
		}
	}
	return min(row[len(b)], far)
}
