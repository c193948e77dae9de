// Package rabbitmq tests the recipe in idemwatermill's README against Debian's rabbitmq-server. It is a separate module, so that
// idemwatermill does not require an AMQP client. Run it with ".ci/full brokers".
package rabbitmq
