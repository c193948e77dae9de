package faults

import (
	"context"
	"io"
	"net"
	"net/smtp"
	"net/textproto"
	"testing"

	"github.com/idembolt/idem"
)

func startSMTP(t *testing.T, s *site) func() outcome {
	listener := newPort(t).listen(t)
	serve(t, listener, func(conn net.Conn) { receiveMail(s, textproto.NewConn(conn)) })
	s.relayTo(listener.Addr())

	return guarded(t, s, func(ctx context.Context) error {
		conn, err := s.dial(ctx, "tcp", s.front.address)
		if err != nil {
			return idem.Retryable(err)
		}
		hangUp := func() { _ = conn.Close() }
		defer hangUp()
		defer context.AfterFunc(ctx, hangUp)()
		message, err := beginMail(conn)
		if err != nil {
			return idem.Retryable(err)
		}
		if _, err := io.WriteString(message, "Subject: Receipt\r\n\r\nPaid.\r\n"); err != nil {
			return idem.Unknown(err)
		}
		return idem.Unknown(message.Close())
	})
}

func beginMail(conn net.Conn) (io.WriteCloser, error) {
	client, err := smtp.NewClient(conn, "localhost")
	if err != nil {
		return nil, err
	}
	if err := client.Mail("shop@example.com"); err != nil {
		return nil, err
	}
	if err := client.Rcpt("customer@example.com"); err != nil {
		return nil, err
	}
	return client.Data()
}

// receiveMail accepts every command, and counts each complete message as an effect. After a failed write, the next read fails.
func receiveMail(s *site, conn *textproto.Conn) {
	_ = conn.PrintfLine("220 ready")
	for {
		command, err := conn.ReadLine()
		if err != nil {
			return
		}
		if command == "DATA" {
			_ = conn.PrintfLine("354 continue")
			if _, err := conn.ReadDotBytes(); err != nil {
				return
			}
			s.charges.Add(1)
		}
		_ = conn.PrintfLine("250 accepted")
	}
}
