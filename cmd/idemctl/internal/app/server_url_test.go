package app

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestPublicURL(t *testing.T) {
	for given, want := range map[string]string{ // "" if it is rejected
		"postgres://app:hunter2@db/shop?schema=jobs":                  "postgres://app@db/shop?schema=jobs",
		"POSTGRESQL://app:a@hunter2@a:1,b:2/shop":                     "postgresql://app@a:1,b:2/shop",
		"postgres:///shop?password=hunter2==&host=/run&sslpassword=x": "postgres:///shop?host=/run",
		"postgres://db?pass%77ord=hunter2":                            "postgres://db",
		"redis://hunter2@db":                                          "redis://db",
		"rediss://app:hunter2@db/1?prefix=jobs":                       "rediss://app:@db/1?prefix=jobs",
		"postgres://app:1/hunter2@db":                                 "",
		"postgres://app:1?hunter2=@db":                                "",
		"postgres://app:a@hunter2#@db":                                "",
		"postgres://app:hunter2%@db":                                  "",
		"postgres://app:hunter2":                                      "",
		"postgres://db/shop&password=hunter2":                         "",
		"postgres://db?user=app?password=hunter2":                     "",
		"postgres://db?password=a&hunter2":                            "",
		"postgres://db?schema=":                                       "",
		"postgres:/app:hunter2@db":                                    "",
		"postgres//app:hunter2@db":                                    "",
		"mysql://app:hunter2@db":                                      "",
		"host=db password=hunter2":                                    "",
	} {
		assert.True(t, isConnectionString(given), given)
		assert.NotContains(t, (&App{Flags: GlobalFlags{DB: given}}).Hint("ls"), "hunter2")
		if u, err := parseServerURL(given); err != nil {
			assert.Empty(t, want, given)
			assert.NotContains(t, err.Error(), "hunter2")
		} else {
			assert.Equal(t, want, publicURL(*u))
			assert.Equal(t, want, hidePasswords(want))
		}
	}
	for _, path := range []string{"idem.db", `C:\idem.db`, "C://idem.db", "redis/idem.db", "postgres:1.db", "day=1/idem.db"} {
		assert.False(t, isConnectionString(path), path)
	}
}

func TestHintKeepsParameters(t *testing.T) {
	hint := func(db string) string { return (&App{Flags: GlobalFlags{DB: db}}).Hint("ls") }
	for _, db := range []string{
		"postgres://db?default_query_exec_mode=exec&pool_max_conns=1&connect_timeout=30&sslsni=0&role=jobs",
		"postgres://db?options=-c%20role%3Djobs%20--lock-timeout=0%20-csearch_path=a,b",
		"rediss://app:@db?cacert=ca.pem&cert=my%20cert.pem&key=key.pem&protocol=2&dial_timeout=30s",
	} {
		for _, secret := range []string{"", "&password=hunter2", "&sslpassword=hunter2", "&pasword=hunter2", "&app.token=hunter2"} {
			assert.Equal(t, "idemctl "+FlagHint("--db", db)+" ls", hint(db+secret))
		}
		for _, secret := range []string{
			"&options=-c%20role=jobs%20-c%20app.token=hunter2", "&options=hunter2",
			"&key=-----BEGIN+PRIVATE+KEY-----%0Ahunter2", "&sslkey=-----BEGIN%20EC%20PRIVATE%20KEY-----%0Ahunter2",
		} {
			assert.NotContains(t, hint(db+secret), "hunter2")
		}
	}
}

func TestHidePasswords(t *testing.T) {
	for _, url := range []string{"postgres://app:a/@hunter2@db", "redis://hunter2@db", "postgres://db?sslpassword=hunter2"} {
		assert.NotContains(t, hidePasswords("unexpected argument "+url), "hunter2")
	}
}
