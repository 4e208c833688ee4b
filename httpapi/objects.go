package httpapi

import "github.com/oprc/oprc-pm/model"

func (s *Server) handleObjects(rq request) error {
	if _, _, err := rq.developerDeployment(); err != nil {
		return err
	}
	return model.Errorf(codeNotImplemented, "this node cannot reach objects yet")
}
