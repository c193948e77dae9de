package naming

// This file names the steps that a saga adds to those of its program. The names are a stored
// format.

// SagaTurn is the name of the turning point, whose result is the cause of the failure. Only
// compensations follow it.
const SagaTurn = "saga: undo"

// SagaCompensation returns the name of the step that undoes the named one.
func SagaCompensation(step string) string { return SagaTurn + " " + step }
