package period

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"time"

	"github.com/idembolt/idem/internal/human"
)

// localtime is where the system's zone is configured.
const localtime = "/etc/localtime"

// findZone returns the zone called name, or the local one if name is "": TZ, else
// the zone that the link at localtime points to.
func findZone(name string, getenv func(string) string, readlink func(string) (string, error)) (Zone, error) {
	if name != "" {
		return namedZone("--tz", human.ZoneName(name))
	}
	if tz, set := strings.TrimPrefix(getenv("TZ"), ":"), getenv("TZ") != ""; set && tz != localtime {
		z, err := namedZone("TZ", zoneName(tz))
		if err != nil {
			if z, ok := posixZone(tz); ok {
				return z, nil
			}
			return namedZone("TZ", human.ZoneName(zoneName(tz)))
		}
		return z, nil
	}
	if target, err := readlink(localtime); err == nil {
		if z, err := namedZone("", zoneName(target)); err == nil {
			return z, nil
		}
	}
	if time.Local.String() != "Local" { // the system has no zone: Go takes UTC
		return Zone{Name: "UTC", Location: time.UTC}, nil
	}
	return Zone{Name: "", Location: time.Local}, nil
}

// ZoneOf returns the time zone of a name, or without one that of $TZ or the system.
func ZoneOf(name string, getenv func(string) string) (Zone, error) {
	return findZone(name, func(variable string) string {
		value := getenv(variable)
		if _, set := os.LookupEnv(variable); set && value == "" {
			return "UTC" // what an empty TZ means
		}
		return value
	}, os.Readlink)
}

// initialLocal and initialTZ are time.Local and $TZ before main can change them.
var initialLocal, initialTZ = time.Local, os.Getenv("TZ")

// IsMachineZone reports whether loc is the zone that Go has taken from the machine, and not one that
// the program has assigned to time.Local. A package that is initialized before this one may have
// done that, so loc must also have a name that Go gives to the machine's zone.
func IsMachineZone(loc *time.Location) bool {
	if loc != initialLocal || loc == time.UTC {
		return false
	}
	name := loc.String()
	setBy := func(tz string) bool { return name != "" && name == strings.TrimPrefix(tz, ":") }
	return name == "Local" || name == "UTC" || setBy(initialTZ) || setBy(os.Getenv("TZ"))
}

// namedZone refuses what Go would quietly take for UTC or for whatever zone is
// local: the name must say which zone it is.
func namedZone(from, name string) (Zone, error) {
	loc := locationOf(name)
	if loc == nil || name == "" || name == "Local" {
		return Zone{}, fmt.Errorf("%s %q is not the name of a time zone", from, name)
	}
	return zoneCalled(name, loc), nil
}

// ZoneAt returns the zone of a location, without its name if that is not like one of a zone file.
func ZoneAt(loc *time.Location) Zone {
	if !zoneNames().MatchString(loc.String()) {
		return Zone{Name: "", Location: loc}
	}
	return zoneCalled(loc.String(), loc)
}

var zoneNames = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^[A-Za-z][\w/+-]*$`) })

func zoneCalled(name string, loc *time.Location) Zone {
	if name == "Etc/UTC" { // what most servers are set to, by either name
		name = "UTC"
	}
	return Zone{Name: name, Location: loc}
}

// zoneName cuts the directory of zone files off a path to one.
func zoneName(path string) string {
	path = filepath.ToSlash(path)
	if _, name, found := strings.Cut(path, "zoneinfo/"); found {
		return strings.TrimPrefix(strings.TrimPrefix(name, "posix/"), "right/")
	}
	return path
}
