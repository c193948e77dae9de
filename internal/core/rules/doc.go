// Package rules defines what this module's packages can ask of the guard and the stores beyond the
// exported API: the hooks of a call, and the marks on contexts and errors. It imports neither, so
// both sides of the root package can use it.
package rules
