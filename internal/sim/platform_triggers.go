package sim

import (
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/oprc/oprc-pm/model"
)

// A simulated data grid stores an object's triggers as opaque protobuf bytes. This file converts them for the gateway,
// which uses JSON.

// triggers decodes the platform's protobuf message ObjectEvent, which holds an object's triggers.
func (f fields) triggers() *model.ObjectTriggers {
	t := &model.ObjectTriggers{Functions: map[string]model.FunctionTrigger{}, Data: map[string]model.DataTrigger{}}
	for _, pair := range f.repeated(1) {
		on := pair.one(2)
		t.Functions[pair.one(1).text()] = model.FunctionTrigger{OnComplete: on.targets(1), OnError: on.targets(2)}
	}
	for _, pair := range f.repeated(3) {
		on := pair.one(2)
		t.Data[pair.one(1).text()] = model.DataTrigger{OnCreate: on.targets(1), OnUpdate: on.targets(2), OnDelete: on.targets(3)}
	}
	return t
}

func (f fields) targets(field protowire.Number) (targets []model.TriggerTarget) {
	for _, one := range f.repeated(field) {
		t := model.TriggerTarget{Collection: one.one(1).text(), Partition: one.number(2), Method: one.one(4).text(), Options: map[string]string{}}
		if object := one.one(6); object.encoded != nil {
			t.Object = new(object.text())
		}
		for _, pair := range one.repeated(5) {
			t.Options[pair.one(1).text()] = pair.one(2).text()
		}
		targets = append(targets, t)
	}
	return targets
}

// encodeTriggers encodes triggers as the platform's protobuf message ObjectEvent. The result is never nil.
func encodeTriggers(t *model.ObjectTriggers) message {
	m := message{}
	for method, on := range t.Functions {
		m = m.bytes(1, message{}.text(1, method).bytes(2, message{}.targets(1, on.OnComplete).targets(2, on.OnError)))
	}
	for key, on := range t.Data {
		m = m.bytes(3, message{}.text(1, key).bytes(2, message{}.targets(1, on.OnCreate).targets(2, on.OnUpdate).targets(3, on.OnDelete)))
	}
	return m
}

func (m message) targets(field protowire.Number, targets []model.TriggerTarget) message {
	for _, t := range targets {
		one := message{}.text(1, t.Collection).number(2, uint64(t.Partition)).text(4, t.Method)
		for name, value := range t.Options {
			one = one.bytes(5, message{}.text(1, name).text(2, value))
		}
		if t.Object != nil {
			one = one.bytes(6, []byte(*t.Object))
		}
		m = m.bytes(field, one)
	}
	return m
}
