module github.com/idembolt/idem/examples/cluster

go 1.27.0

require (
	github.com/idembolt/idem v0.0.0-20270110100526-44c2b96f0b13
	github.com/idembolt/idem/idempg v0.0.0-20270110100526-8e8c6f733077
	github.com/idembolt/idem/idemredis v0.0.0-20270110100526-9edf38eb527e
	github.com/jackc/pgx/v5 v5.14.1
	github.com/redis/rueidis v1.0.80
	github.com/stretchr/testify v1.12.1
)

require (
	github.com/anishathalye/porcupine v1.3.1 // indirect
	github.com/hashicorp/golang-lru/v2 v2.0.7 // indirect
	github.com/jackc/pgpassfile v1.0.0 // indirect
	github.com/jackc/pgservicefile v0.0.0-20240606120523-5a60cdf6a761 // indirect
	github.com/jackc/puddle/v2 v2.2.4 // indirect
	go.etcd.io/bbolt v1.5.1 // indirect
	go.yaml.in/yaml/v3 v3.0.6 // indirect
	golang.org/x/sync v0.25.0 // indirect
	golang.org/x/sys v0.51.0 // indirect
	golang.org/x/text v0.45.0 // indirect
)
