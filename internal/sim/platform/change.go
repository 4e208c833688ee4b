package platform

import "reflect"

// change updates the body of a resource in three steps: edit modifies a copy, read validates the result, and the
// function then is called if the body changed. A body is never modified in place, so resources may share parts of their
// bodies, as a pod and its Deployment do.
func (c *Cluster) change(r *resource, edit func(body tree, o owners) error, read func(body tree) error, then func()) error {
	body := clone(r.body).(tree)
	managers := make(owners, len(r.owners))
	for manager, fields := range r.owners {
		managers[manager] = clone(fields).(tree)
	}
	if err := edit(body, managers); err != nil {
		return err
	}
	isSame := reuse(body, r.body)
	if isSame {
		body = r.body
	}
	for _, fields := range managers {
		reuse(fields, body)
	}
	if isSame {
		r.owners = managers
		return nil
	}
	if err := read(body); err != nil {
		return err
	}
	if !reflect.DeepEqual(body["spec"], r.body["spec"]) {
		r.generation++
	}
	r.body, r.owners = body, managers
	c.touch(r)
	then()
	return nil
}
