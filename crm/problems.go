package crm

import "fmt"

// Problems collects what is wrong with settings, so that all of it is reported at once.
type Problems []error

// AddIf adds a problem if wrong is true. It formats like fmt.Errorf.
func (p *Problems) AddIf(wrong bool, format string, args ...any) {
	if wrong {
		*p = append(*p, fmt.Errorf(format, args...))
	}
}
