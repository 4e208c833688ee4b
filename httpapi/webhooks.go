package httpapi

import (
	"github.com/oprc/oprc-pm/internal/observe/diagnosis"
	"github.com/oprc/oprc-pm/model"
)

// askLeader sends a question to the leader and responds with its answer.
func (rq request) askLeader(question diagnosis.Question) error {
	leader := rq.s.deps.Store.Status()
	if leader.LeaderID == "" {
		return model.Errorf(model.CodeUnavailable, "there is no leader, so no node sends events")
	}
	answer, err := rq.inspect(leader.LeaderID, question)
	if err != nil {
		return err
	}
	return rq.answerJSON(200, answer)
}

// handleListWebhooks returns the status of the webhooks.
func (s *Server) handleListWebhooks(rq request) error {
	return rq.askLeader(diagnosis.Question{About: diagnosis.AboutWebhooks})
}

// handleTestWebhook sends an event to a webhook.
func (s *Server) handleTestWebhook(rq request) error {
	name, err := rq.pathParam("name")
	if err != nil {
		return err
	}
	return rq.askLeader(diagnosis.Question{About: diagnosis.AboutWebhookTest, Webhook: name})
}
