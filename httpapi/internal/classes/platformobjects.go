package classes

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"io"
	"net/url"
	"strings"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// The requests of the platform's object browser, a web page, do not match the API of the platform's gateway. The page
// names a class without its package, calls an object's functions at the wrong path, and expects object ids in a
// different JSON field. With Config.Legacy, this node corrects the page's requests and their responses while it proxies
// them. Other clients send what the gateway expects, and their requests pass unchanged.

// platformObjectPath translates a path that the platform's object browser requests into the path that the gateway
// expects.
func platformObjectPath(rq web.Request, path string) (string, error) {
	parts := strings.Split(path, "/") // api class CLASS PARTITION …
	if len(parts) < 5 || parts[0] != "api" || parts[1] != "class" {
		return path, nil
	}
	if class, ok := web.UnescapeSegment(parts[2]); ok && !strings.Contains(class, ".") {
		collection, err := collectionOf(rq, class)
		if err != nil {
			return "", err
		}
		parts[2] = url.PathEscape(collection)
	}
	if rq.Ctx.IsPost() && len(parts) == 6 && parts[4] != "objects" && parts[4] != "invokes" {
		parts = append(parts[:4:4], "objects", parts[4], "invokes", parts[5])
	}
	return strings.Join(parts, "/"), nil
}

// collectionOf finds the collection that holds a class's objects. Like the platform's object browser, it uses the first
// deployment of a class with that name.
func collectionOf(rq web.Request, class string) (string, error) {
	collection := class
	_, err := rq.View(storage.ReadOptions{Consistency: storage.Stale}, func(r storage.Reader) error {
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

// maxObjectList limits the size of a list of objects that answerObjects reads and rewrites. The gateway's lists are
// normally shorter.
const maxObjectList = 4 << 20

// answerObjects relays the gateway's list of objects, in which it gives each object its id both as "object_id" and as
// "id".
func answerObjects(rq web.Request, body io.ReadCloser) error {
	text, err := io.ReadAll(io.LimitReader(body, maxObjectList))
	if err != nil || len(text) == maxObjectList {
		if err == nil {
			err = errors.New("the list is too long")
		}
		return &model.Error{Code: model.CodeUnavailable, Message: "the gateway's list of objects cannot be read: ask for fewer with ?limit=", Err: errors.Join(err, body.Close())}
	}
	if err := body.Close(); err != nil {
		rq.Node.LoggerFor(rq.Ctx).Debug("close the gateway's answer", "err", err)
	}
	rq.Ctx.Response.SetBodyRaw(withIDs(text))
	return nil
}

// withIDs copies "object_id" to "id" in each object of a JSON list of objects. It returns any other text unchanged.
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
