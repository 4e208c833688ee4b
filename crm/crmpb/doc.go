// Package crmpb holds the messages and services of a CRM that speaks gRPC. They are generated from crm/proto by `make
// proto`. The .proto files must match the CRMs that are already deployed in these respects: the package names, the
// names of services and methods, the field numbers, and which scalar fields track presence.
//
// Only generated code, this file and its tests belong here. Package crm interprets the messages and converts them to
// the types of package model.
package crmpb
