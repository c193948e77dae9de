module github.com/idembolt/idem/idemconnect

go 1.27.0

require (
	connectrpc.com/connect v1.21.1
	connectrpc.com/connect/v2 v2.2.1
	github.com/idembolt/idem v0.0.0-20270110100526-44c2b96f0b13
	github.com/idembolt/idem/idemrpc v0.0.0-20270110100526-ce586872001b
	github.com/stretchr/testify v1.12.1
	google.golang.org/genproto/googleapis/rpc v0.0.0-20261221170044-6871568f69e5
	google.golang.org/protobuf v1.36.12
)

require (
	github.com/coder/websocket v1.8.15 // indirect
	github.com/hashicorp/golang-lru/v2 v2.0.7 // indirect
	go.etcd.io/bbolt v1.5.1 // indirect
	go.yaml.in/yaml/v3 v3.0.6 // indirect
	golang.org/x/sys v0.51.0 // indirect
)
