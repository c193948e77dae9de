// Package sagastep names the steps that a saga adds to those of its program. The names are a stored
// format.
package sagastep

// Turn is the name of the turning point, whose result is the cause of the failure. Only
// compensations follow it.
const Turn = "saga: undo"

// Compensation returns the name of the step that undoes the named one.
func Compensation(step string) string { return Turn + " " + step }
