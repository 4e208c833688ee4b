package field

import (
	"fmt"
	"net/http"
)

// Refusal is an answer that is not a success.
type Refusal struct {
	// Status is the HTTP status, Reason the word that Kubernetes has for it.
	Status  int
	Reason  string
	Message string
}

// FieldManagerConflict is the reason of a refused apply: somebody else owns a field.
// Kubernetes says Conflict, and this as the cause of it.
const FieldManagerConflict = "FieldManagerConflict"

func (r *Refusal) Error() string { return r.Message }

func notFound(format string, args ...any) *Refusal {
	return &Refusal{http.StatusNotFound, "NotFound", fmt.Sprintf(format, args...)}
}

func conflict(format string, args ...any) *Refusal {
	return &Refusal{http.StatusConflict, "Conflict", fmt.Sprintf(format, args...)}
}

func invalid(format string, args ...any) *Refusal {
	return &Refusal{http.StatusUnprocessableEntity, "Invalid", fmt.Sprintf(format, args...)}
}

func badRequest(format string, args ...any) *Refusal {
	return &Refusal{http.StatusBadRequest, "BadRequest", fmt.Sprintf(format, args...)}
}

// unreachable is what a gateway answers that gets no answer itself.
func unreachable(format string, args ...any) *Refusal {
	return &Refusal{http.StatusBadGateway, "BadGateway", fmt.Sprintf(format, args...)}
}

func forbidden(verb, resource string) *Refusal {
	return &Refusal{http.StatusForbidden, "Forbidden", fmt.Sprintf("%s is forbidden: the user cannot %s resource %[1]q", resource, verb)}
}
