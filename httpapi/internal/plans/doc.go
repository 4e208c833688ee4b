// Package plans works out what a change would do before it is stored: the planner's answer, and the warnings and
// refusals that follow from it. It has no routes; the packages with the HTTP handlers call it.
package plans
