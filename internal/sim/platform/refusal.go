package platform

import (
	"fmt"
	"net/http"
)

// Refusal is an error response.
type Refusal struct {
	// Status is the HTTP status, and Reason is the Kubernetes reason.
	Status  int
	Reason  string
	Message string
}

// FieldManagerConflict is the reason for an apply that fails because another manager owns a field.
// Kubernetes reports Conflict, with this as the cause.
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

// unreachable returns the error with which a gateway answers when the data grid or the function behind it does not
// respond.
func unreachable(format string, args ...any) *Refusal {
	return &Refusal{http.StatusBadGateway, "BadGateway", fmt.Sprintf(format, args...)}
}

func forbidden(verb, resource string) *Refusal {
	return &Refusal{http.StatusForbidden, "Forbidden", fmt.Sprintf("%s is forbidden: the user cannot %s resource %[1]q", resource, verb)}
}
