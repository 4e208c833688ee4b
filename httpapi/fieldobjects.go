package httpapi

import (
	"errors"
	"io"
	"net/url"
	"strings"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// The page of objects that the field has asks its gateway for what that does not know: a class
// without its package, and functions of an object at another path; and it looks for the ids of
// objects under another name. With Config.Field its requests and answers are put right on the
// way. What others send is as the gateway wants it, and stays.

// fieldObjectPath is the path at the gateway that a path of that page means.
func (rq request) fieldObjectPath(path string) (string, error) {
	parts := strings.Split(path, "/") // api class CLASS PARTITION …
	if len(parts) < 5 || parts[0] != "api" || parts[1] != "class" {
		return path, nil
	}
	if class, ok := unescapeSegment(parts[2]); ok && !strings.Contains(class, ".") {
		collection, err := rq.collectionOf(class)
		if err != nil {
			return "", err
		}
		parts[2] = url.PathEscape(collection)
	}
	if rq.ctx.IsPost() && len(parts) == 6 && parts[4] != "objects" && parts[4] != "invokes" {
		parts = append(parts[:4:4], "objects", parts[4], "invokes", parts[5])
	}
	return strings.Join(parts, "/"), nil
}

// collectionOf finds where the objects of a class are: of the first deployment of one that is
// called so, as on that page.
func (rq request) collectionOf(class string) (string, error) {
	collection := class
	_, err := rq.view(storage.ReadOptions{Consistency: storage.Stale}, func(r storage.Reader) error {
		return storage.ListDeployments(r, storage.DeploymentQuery{Class: class}, "", func(_ string, doc []byte) (bool, error) {
			d, err := model.ParseDeployment(doc)
			if err != nil {
				return false, err
			}
			collection = d.Collections()[0]
			return false, nil
		})
	})
	return collection, err
}

// maxObjectList is up to which size a list of objects is put right. The gateway's are shorter.
const maxObjectList = 4 << 20

// answerObjects answers with a list of objects in which each has its id under both names.
func (rq request) answerObjects(body io.ReadCloser) error {
	text, err := io.ReadAll(io.LimitReader(body, maxObjectList))
	if err != nil || len(text) == maxObjectList {
		if err == nil {
			err = errors.New("the list is too long")
		}
		return &model.Error{Code: model.CodeUnavailable, Message: "the gateway's list of objects cannot be read: ask for fewer with ?limit=", Err: errors.Join(err, body.Close())}
	}
	if err := body.Close(); err != nil {
		rq.s.logger(rq.ctx).Debug("close the gateway's answer", "err", err)
	}
	rq.ctx.Response.SetBodyRaw(withIDs(text))
	return nil
}

// withIDs gives the objects of a list the member id; what is no such list stays.
func withIDs(text []byte) []byte {
	var list map[string]jsontext.Value
	var objects []map[string]jsontext.Value
	if json.Unmarshal(text, &list) != nil || json.Unmarshal(list["objects"], &objects) != nil {
		return text
	}
	for _, object := range objects {
		if id, there := object["object_id"]; there && object["id"] == nil {
			object["id"] = id
		}
	}
	named, err := json.Marshal(objects, json.Deterministic(true))
	if err == nil {
		list["objects"] = named
		named, err = json.Marshal(list, json.Deterministic(true))
	}
	if err != nil {
		return text
	}
	return named
}
