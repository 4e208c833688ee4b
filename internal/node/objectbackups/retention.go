package objectbackups

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/model"
)

// toPin returns the backups to pin if the next one has this many objects. kept are in one folder, the oldest first.
//
// A fall is a count under half of the largest one since the previous fall. It pins that largest backup. It also
// pins the last one that had over twice the objects, because that one has the newest values.
func toPin(kept []Backup, objects int) []Backup {
	largest, last := -1, -1
	for i, b := range kept {
		if largest < 0 || b.Objects >= kept[largest].Objects || 2*b.Objects < kept[largest].Objects {
			largest = i
		}
		if 2*objects < b.Objects {
			last = i
		}
	}
	if last < 0 || last < largest {
		return nil
	}
	var pins []Backup
	for _, i := range slices.Compact([]int{largest, last}) {
		if !kept[i].Pinned {
			pins = append(pins, kept[i])
		}
	}
	return pins
}

func pinWarning(b Backup, pinned []Backup) string {
	names := make([]string, len(pinned))
	for i, old := range pinned {
		names[i] = fmt.Sprintf("%s (%s)", old.ID, model.Counted(old.Objects, "object"))
	}
	return fmt.Sprintf("backup %s%s has only %s, so %s will be kept until an admin removes the pin",
		b.ID, ofCluster(b.Cluster), model.Counted(b.Objects, "object"), strings.Join(names, " and "))
}

// prune keeps that many of the listed backups up to newest, and removes the older ones. It counts only those of the
// same kind and deployment.
func (d Destination) prune(ctx context.Context, newest Backup, keep int) error {
	ctx, cancel := context.WithTimeout(ctx, stallTimeout)
	defer cancel()
	found, names, err := d.scan(ctx, newest.folder)
	if err != nil {
		return err
	}
	for _, b := range slices.Backward(found) {
		if b.Pinned || b.ID > newest.ID || b.Requested != newest.Requested || b.life != newest.life {
			continue
		}
		if keep--; keep < 0 {
			names = append(names, b.dataName(), b.receiptName())
		}
	}
	for _, name := range names {
		if err := d.in(newest.folder).Remove(ctx, name); err != nil {
			return err
		}
	}
	return nil
}
