package platform

import (
	"iter"
	"slices"
	"sort"
)

// maxBlock is the maximum number of ids in a block, and so limits how many ids an insertion has to move.
const maxBlock = 1024

// sortedIDs are the ids of a partition in order. They are kept in blocks, so that neither a write
// nor a page of a listing gets slower with their number. A data grid never forgets an id.
type sortedIDs struct {
	blocks [][]string
	count  int
}

// find returns the position of the first id that is not less than id. There must be a block.
func (s sortedIDs) find(id string) (block, i int) {
	block = sort.Search(len(s.blocks)-1, func(b int) bool { return s.blocks[b+1][0] > id })
	i, _ = slices.BinarySearch(s.blocks[block], id)
	return block, i
}

// add adds an id that is not there yet, and returns the result as append does.
func (s sortedIDs) add(id string) sortedIDs {
	if s.count++; s.count == 1 {
		s.blocks = [][]string{{id}}
		return s
	}
	b, i := s.find(id)
	block := slices.Insert(s.blocks[b], i, id)
	if len(block) > maxBlock {
		s.blocks = slices.Insert(s.blocks, b+1, slices.Clone(block[maxBlock/2:]))
		block = block[:maxBlock/2]
	}
	s.blocks[b] = block
	return s
}

// from yields the ids that are not less than first.
func (s sortedIDs) from(first string) iter.Seq[string] {
	return func(yield func(string) bool) {
		if s.count == 0 {
			return
		}
		for b, i := s.find(first); b < len(s.blocks); b, i = b+1, 0 {
			for _, id := range s.blocks[b][i:] {
				if !yield(id) {
					return
				}
			}
		}
	}
}
