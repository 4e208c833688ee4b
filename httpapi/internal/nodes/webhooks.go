package nodes

import (
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/observe/diagnosis"
	"github.com/oprc/oprc-pm/model"
)

// askLeader sends a diagnostic query to the leader, and responds with the leader's answer.
func askLeader(rq web.Request, question diagnosis.Question) error {
	leader := rq.Node.Store.Status()
	if leader.LeaderID == "" {
		return model.Errorf(model.CodeUnavailable, "there is no leader, so no node sends events")
	}
	answer, err := rq.Inspect(leader.LeaderID, question)
	if err != nil {
		return err
	}
	return rq.AnswerJSON(200, answer)
}

// ListWebhooks returns the status of the webhooks.
func ListWebhooks(rq web.Request) error {
	return askLeader(rq, diagnosis.Question{Topic: diagnosis.AboutWebhooks})
}

// TestWebhook sends an event to a webhook.
func TestWebhook(rq web.Request, name string) error {
	return askLeader(rq, diagnosis.Question{Topic: diagnosis.AboutWebhookTest, Webhook: name})
}
