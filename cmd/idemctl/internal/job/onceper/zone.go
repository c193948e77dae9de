package onceper

import (
	"os"
	"path/filepath"
	"strings"
	"time"
	_ "time/tzdata" // so that --tz works on machines and in containers without zone files

	"github.com/idembolt/idem/cmd/idemctl/internal/app"
	"github.com/idembolt/idem/internal/convention/period"
	"github.com/idembolt/idem/internal/human"
)

// localtime is where the system's zone is configured.
const localtime = "/etc/localtime"

// findZone returns the zone called name, or the local one if name is "": TZ, else
// the zone that the link at localtime points to.
func findZone(name string, getenv func(string) string, readlink func(string) (string, error)) (period.Zone, error) {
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
		return period.Zone{Name: "UTC", Location: time.UTC}, nil
	}
	return period.Zone{Name: "", Location: time.Local}, nil
}

// zoneOf returns the time zone of a name, or without one that of $TZ or the system.
func zoneOf(a *app.App, name string) (period.Zone, error) {
	return findZone(name, func(variable string) string {
		value := a.Getenv(variable)
		if _, set := os.LookupEnv(variable); set && value == "" {
			return "UTC" // what an empty TZ means
		}
		return value
	}, os.Readlink)
}

// namedZone refuses what Go would quietly take for UTC or for whatever zone is
// local: the name must say which zone it is.
func namedZone(from, name string) (period.Zone, error) {
	loc, err := time.LoadLocation(name)
	if err != nil || name == "" || name == "Local" {
		return period.Zone{}, app.Fail(app.ExitUsage,
			"--tz with a name such as Europe/Berlin or UTC; a job that changes its zone runs the current period once more",
			"%s %q is not the name of a time zone", from, name)
	}
	if name == "Etc/UTC" { // what most servers are set to, by either name
		name = "UTC"
	}
	return period.Zone{Name: name, Location: loc}, nil
}

// zoneName cuts the directory of zone files off a path to one.
func zoneName(path string) string {
	path = filepath.ToSlash(path)
	if _, name, found := strings.Cut(path, "zoneinfo/"); found {
		return strings.TrimPrefix(strings.TrimPrefix(name, "posix/"), "right/")
	}
	return path
}
