package guarded

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"

	"github.com/oprc/oprc-pm/model"
)

// export sends the differences between a shard and the node's base, the earlier export that the node already has.
func (j *job) export(ctx context.Context) error {
	if len(j.Ranges) == 0 || j.Ranges[len(j.Ranges)-1].Last != "" {
		return violation("the ranges do not cover all ids")
	}
	position := j.positionOfExport()
	differing, err := j.compareRanges(ctx)
	if err := cmp.Or(err, j.flush()); err != nil {
		return err
	}
	for _, i := range differing {
		if err := j.sendRange(ctx, i); err != nil {
			return err
		}
	}
	var vanished []string
	if err := cmp.Or(j.flush(), j.expectJSON(kindVanished, &vanished)); err != nil {
		return err
	}
	if err := j.verify(ctx, append(vanished, j.drawn.ids...)); err != nil {
		return err
	}
	return j.sendJSONAndFlush(kindAnswer, position)
}

// compareRanges tells the node, for each id range, whether the shard's lines differ from the node's checksum. It
// returns the indexes of the ranges that differ.
func (j *job) compareRanges(ctx context.Context) (differing []int, _ error) {
	at, hash := 0, sha256.New()
	// judgeBefore sends the result for each range that ends before id, or for all remaining ranges if all is true.
	judgeBefore := func(id string, all bool) (err error) {
		for ; err == nil && at < len(j.Ranges) && (all || j.Ranges[at].endsBefore(id)); at++ {
			if bytes.Equal(hash.Sum(nil), j.Ranges[at].Sum) {
				err = j.send(kindSame, nil)
			} else {
				differing, err = append(differing, at), j.send(kindDiffers, nil)
			}
			hash.Reset()
		}
		return err
	}
	var line []byte
	err := j.each(ctx, j.Span, func(o model.Object, why string) error {
		if err := judgeBefore(o.ID, false); err != nil || j.Ranges[at].Count == 0 {
			return cmp.Or(err, errEnough) // the node has nothing from here on
		}
		line = append(append(encodeInto(line, o), '\n'), why...) // an unreadable object makes its range differ
		hash.Write(line)
		return nil
	})
	if err == nil {
		err = judgeBefore("", true)
	}
	return differing, err
}

func (r idRange) endsBefore(id string) bool { return r.Last != "" && r.Last < id }

// sendRange sends the lines of range i that the node lacks. For the lines that the node has, it sends only their
// indexes within the range of the node's earlier export.
func (j *job) sendRange(ctx context.Context, i int) error {
	places, err := j.readPlaces(j.Ranges[i])
	if err != nil {
		return err
	}
	var kept stretch
	endStretch := func() (err error) {
		if kept.Count > 0 {
			err, kept = j.sendJSON(kindKeep, kept), stretch{}
		}
		return err
	}
	hash, line := sha256.New(), []byte(nil)
	err = j.each(ctx, j.span(i), func(o model.Object, why string) (err error) {
		if why != "" {
			return j.sendJSON(kindMissing, missing{o.ID, why})
		}
		line = append(encodeInto(line, o), '\n')
		hash.Write(line)
		place, isKnown := 0, false
		if len(places) > 0 {
			short, _ := shortHash(j.Salt, writing(line)) // a hash never fails
			place, isKnown = places[short]
		}
		if !isKnown {
			return cmp.Or(endStretch(), j.send(kindLine, line))
		}
		if place != kept.First+kept.Count {
			err = endStretch()
			kept.First = place
		}
		kept.Count++
		return err
	})
	if err != nil {
		return err
	}
	return cmp.Or(endStretch(), j.send(kindSum, hash.Sum(nil)))
}

// readPlaces receives the short hashes of the node's lines in a range, and returns a map from each hash to the line's
// index in the range.
func (j *job) readPlaces(r idRange) (map[[shortHashBytes]byte]int, error) {
	if r.Count == 0 {
		return nil, nil
	}
	hashes, err := j.expect(kindHashes, maxMessage)
	places := make(map[[shortHashBytes]byte]int, len(hashes)/shortHashBytes)
	for place := range len(hashes) / shortHashBytes {
		places[[shortHashBytes]byte(hashes[place*shortHashBytes:])] = place
	}
	return places, err
}
