package classes

import (
	"fmt"
	"testing"
)

func TestOneProjectCannotTakeAllSlots(t *testing.T) {
	t.Parallel()
	s := gridSlots{gridLimits: callLimits}
	var leaves []func()
	fill := func(project string) (taken int) {
		for i := range s.perNode {
			if leave, err := s.take(project, fmt.Sprint(project, i)); err == nil {
				leaves, taken = append(leaves, leave), taken+1
			}
		}
		return taken
	}
	if a, b, c := fill("a"), fill("b"), fill("c"); a != s.perProject || b == 0 || a+b+c != s.perNode {
		t.Errorf("three projects got %d, %d and %d slots", a, b, c)
	}
	for _, leave := range leaves {
		leave()
	}
	if s.all+len(s.byDeployment)+len(s.byProject) != 0 {
		t.Errorf("left over: %d, %v, %v", s.all, s.byDeployment, s.byProject)
	}
}
