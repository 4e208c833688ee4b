//go:build linux

package disk

import (
	"path/filepath"
	"slices"
	"syscall"
	"time"
)

// Op is a file operation.
type Op string

// The operations that can fail.
const (
	Read   Op = "read"
	Write  Op = "write"
	Sync   Op = "sync"
	Create Op = "create"
	Rename Op = "rename"
	Remove Op = "remove"
	Resize Op = "resize"
)

// Fault describes how file operations are slowed down or made to fail. A fault lasts until Disk.Heal is called.
type Fault struct {
	// Ops lists the affected operations; empty means all.
	Ops []Op
	// Name is a pattern for the base names of the affected files (see filepath.Match); "" means
	// all.
	Name string
	// Delay is added to each operation.
	Delay time.Duration
	// Hang makes the operations block.
	Hang bool
	// Err, if not 0, is the error that the affected operations return.
	Err syscall.Errno
	// Skip is the number of operations that pass before the fault applies.
	Skip int
	// Once ends the fault after the first affected operation.
	Once bool
	// TornWrite lets only the first half of a write reach the file.
	TornWrite bool
	// OnHit is called at the start of each affected operation. The operation waits until OnHit returns.
	OnHit func(op Op, path string)
}

// faultFor returns the fault that applies to an operation, and a channel that Heal closes.
func (d *Disk) faultFor(op Op, path string) (Fault, <-chan struct{}) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.ops[op]++
	for i, f := range d.faults {
		if !f.hits(op, path) {
			continue
		}
		if f.Skip > 0 {
			d.faults[i].Skip--
			continue
		}
		if f.Once {
			d.faults = append(d.faults[:i:i], d.faults[i+1:]...)
		}
		d.hits++
		return f, d.healed
	}
	return Fault{}, nil
}

func (f Fault) hits(op Op, path string) bool {
	if f.Name != "" {
		if match, err := filepath.Match(f.Name, filepath.Base(path)); err != nil || !match {
			return false
		}
	}
	if slices.Contains(f.Ops, op) {
		return true
	}
	return len(f.Ops) == 0
}

// applyFault runs the callback, hang and delay of the fault that applies to an operation. It returns the fault and its
// error.
func (d *Disk) applyFault(op Op, path string) (Fault, syscall.Errno) {
	f, healed := d.faultFor(op, path)
	if f.OnHit != nil {
		f.OnHit(op, path)
	}
	if f.Hang {
		<-healed
	}
	if f.Delay > 0 {
		timer := time.NewTimer(f.Delay)
		defer timer.Stop()
		select {
		case <-timer.C:
		case <-healed:
		}
	}
	return f, f.Err
}

// Add activates a fault.
func (d *Disk) Add(f Fault) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.faults = append(d.faults, f)
}

// Heal ends all faults, and resumes blocked operations.
func (d *Disk) Heal() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.faults = nil
	close(d.healed)
	d.healed = make(chan struct{})
}

// Hits returns how many operations have been affected by a fault.
func (d *Disk) Hits() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.hits
}
