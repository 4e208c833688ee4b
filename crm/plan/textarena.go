package plan

import "strings"

// textArena stores the texts that explain why each cluster was selected or not (Plan.Verdicts) in shared blocks of
// memory. A thousand clusters mean a thousand texts, and each would otherwise cost two allocations.
type textArena struct {
	// text is the buffer in which a text is built.
	text    []byte
	block   strings.Builder
	reasons []string
	// recent holds the last stored texts, because many clusters are rejected for the same reason.
	recent [8]string
	kept   int
}

const (
	textBytesPerBlock = 16 << 10 // bytes of text
	reasonsPerBlock   = 256
)

// keep returns text as a string, which it stores in the current block. It reuses a recent string if that is equal.
func (x *textArena) keep(text []byte) string {
	x.text = text[:0]
	for _, known := range x.recent {
		if known == string(text) {
			return known
		}
	}
	if x.block.Cap()-x.block.Len() < len(text) {
		x.block = strings.Builder{}
		x.block.Grow(max(textBytesPerBlock, len(text)))
	}
	start := x.block.Len()
	x.block.Write(text)
	known := x.block.String()[start:]
	x.recent[x.kept%len(x.recent)] = known
	x.kept++
	return known
}

// only returns a slice that holds just the given reason. The slice is cut from a shared block, to save an allocation.
func (x *textArena) only(reason string) []string {
	if len(x.reasons) == cap(x.reasons) {
		x.reasons = make([]string, 0, reasonsPerBlock)
	}
	x.reasons = append(x.reasons, reason)
	return x.reasons[len(x.reasons)-1 : len(x.reasons) : len(x.reasons)]
}
