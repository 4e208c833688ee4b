package bench

import (
	"context"
	"debug/elf"
	"errors"
	"fmt"
	"os"
	"slices"
)

// BinaryOptions is the experiment that measures the executable. It has no options.
type BinaryOptions struct{}

// Validate implements Experiment.
func (BinaryOptions) Validate() error { return nil }

// Describe implements Experiment.
func (BinaryOptions) Describe() Run { return Run{Name: "binary"} }

// Measure implements Experiment.
func (BinaryOptions) Measure(_ context.Context, x *Trial) error {
	info, err := os.Stat(x.Host.Executable)
	if err != nil {
		return fmt.Errorf("look at the executable: %w", err)
	}
	x.AddFigure(Figure{Name: "size of the executable", Value: float64(info.Size()) / 1e6, Unit: "MB"})
	static, why, err := staticallyLinked(x.Host.Executable)
	if err != nil {
		return err
	}
	f := Figure{Name: "statically linked", Unit: UnitYesNo, Least: Bound(1), Note: why}
	if static {
		f.Value = 1
	}
	x.AddFigure(f)
	return nil
}

// staticallyLinked reports whether an executable needs only the kernel. If not, why describes what
// else it needs.
func staticallyLinked(path string) (static bool, why string, err error) {
	file, err := elf.Open(path)
	if _, ok := errors.AsType[*elf.FormatError](err); ok {
		return false, "unknown: not an ELF file", nil
	}
	if err != nil {
		return false, "", fmt.Errorf("look at the executable: %w", err)
	}
	defer func() { _ = file.Close() }() // It was only read.
	libraries, err := file.ImportedLibraries()
	if err != nil {
		return false, "", fmt.Errorf("look at the executable: %w", err)
	}
	if len(libraries) > 0 {
		return false, fmt.Sprintf("needs %v", libraries), nil
	}
	if slices.ContainsFunc(file.Progs, func(p *elf.Prog) bool { return p.Type == elf.PT_INTERP }) {
		return false, "needs a dynamic loader", nil
	}
	return true, "", nil
}
