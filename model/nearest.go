package model

import "strings"

const (
	// maxEditDistance is the maximum number of letters by which a misspelled name may differ.
	maxEditDistance = 2
	// maxWordLength limits the length of compared names: they are untrusted input, and there may be
	// thousands.
	maxWordLength = 64
)

// Nearest returns the candidate that an unknown word probably means, or "".
func Nearest(word string, candidates []string) string {
	if near, distance := nearestFirst(word, candidates); len(near) > 0 && distance <= maxEditDistance {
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
	var at [maxEditDistance + 2][]string
	word = plainName(word)
	for _, name := range names {
		d := editDistance(word, plainName(name))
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

// editDistance returns the edit distance between a and b in bytes (insertions, deletions and
// replacements), capped at maxEditDistance+1.
func editDistance(a, b string) int {
	const far = maxEditDistance + 1
	if max(len(a), len(b)) > maxWordLength || len(a)-len(b) > maxEditDistance || len(b)-len(a) > maxEditDistance {
		return far
	}
	// row[j] is the distance between the letters of a so far and the first j of b. Only those
	// near the diagonal can be small enough.
	var row [maxWordLength + 1]int
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		first := max(0, i-maxEditDistance)
		diagonal := row[first]
		row[first] = far
		if first == 0 {
			row[0] = i + 1
		}
		for j := first; j < min(len(b), i+maxEditDistance+1); j++ {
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
