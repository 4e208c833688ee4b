package documents

import (
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// PutRuntimeState answers PUT /api/v1/runtime-states/{key}.
func PutRuntimeState(rq web.Request, name string) error {
	key, pre, err := rq.WriteOptions()
	if err != nil {
		return err
	}
	if pre.MustExist {
		return web.InvalidField("If-Match", "header If-Match: * is not supported here; name a resource version")
	}
	state, err := web.DecodeBody(rq, model.DecodeRuntimeState)
	if err != nil {
		return err
	}
	if err := web.RequireMatchingName("key", state.Key, name); err != nil {
		return err
	}
	if pre, err = pre.Resolve(rq, storage.RuntimeStatePrefix, name); err != nil {
		return err
	}
	cmd, err := storage.NewUpdateRuntimeState(state, pre.Version)
	if err != nil {
		return err
	}
	res, err := rq.Apply(cmd, web.CommandID(key, ""))
	if err != nil {
		return err
	}
	rq.SetETag(res.ResourceVersion)
	word := web.OutcomeText(res.Outcome)
	body := AppendOutcome(nil, name, word, OutcomeMessage("Runtime state", word))
	return rq.AnswerJSON(web.CreatedOr200(res.Outcome), append(body, '}', '\n'))
}
