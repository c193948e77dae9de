package admin

// Internal is the one door through which idemctl and package ui use what the API does not promise.
// Applications must not use it, because its methods may change in any release.
var Internal door

// door has no state. Its methods are in the files of their subjects.
type door struct{}

// serviceView has the calls of a Client whose types are internal.
type serviceView struct{ client *Client }

// view lets the door recognize a Client, also within a store that embeds one.
func (c *Client) view() serviceView { return serviceView{c} }
