package model

import (
	"errors"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestOnlyTheNamedMistakeIsAllowed(t *testing.T) {
	t.Parallel()
	mistakes := []Mistake{
		{Kind: "password", Subject: "A", Message: "A is a password"},
		{Kind: "password", Subject: "it's", Message: "so is the next"},
		{Kind: "password", Subject: "it's", Message: "and it is there twice"},
	}
	if err := (Allowed{"password:A", "password:it's"}).Refuse(CodeInvalid, mistakes...); err != nil {
		t.Errorf("with both reasons: got %v, want no error", err)
	}
	got, _ := errors.AsType[*Error](Allowed{"password:A", "password"}.Refuse(CodeConflict, mistakes...))
	want := &Error{
		Code: CodeConflict, Reason: ReasonMistake, Subjects: []string{"password:it's"},
		Message: "so is the next\nand it is there twice\nNothing was changed. If you mean it, add --allow 'password:it'\\''s'",
	}
	if diff := cmp.Diff(got, want); diff != "" {
		t.Errorf("with one reason (-got +want):\n%s", diff)
	}
}

func TestARefusalOfManyMistakesStaysShort(t *testing.T) {
	t.Parallel()
	var mistakes []Mistake
	for i := range 1000 {
		mistakes = append(mistakes, Mistake{Kind: "password", Subject: strconv.Itoa(i), Message: "a password"})
	}
	got, _ := errors.AsType[*Error](Allowed{}.Refuse(CodeInvalid, mistakes...))
	if len(got.Subjects) != maxRefusedMistakes || !strings.Contains(got.Message, "There are 980 more.") {
		t.Errorf("got %d reasons and this message:\n%s", len(got.Subjects), got.Message)
	}
}
