package idemgrpc

import (
	"context"
	"maps"
	"net/http"
	"slices"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
)

// sentMetadata notes what a handler sends beside its messages.
type sentMetadata struct {
	grpc.ServerTransportStream

	mu              sync.Mutex
	header, trailer http.Header
}

// recordMetadata returns the context for a handler, and the metadata sent through it. If no metadata is stored, the context
// keeps gRPC's own stream.
func (s *Server) recordMetadata(ctx context.Context) (context.Context, *sentMetadata) {
	sent := &sentMetadata{ServerTransportStream: grpc.ServerTransportStreamFromContext(ctx)}
	if !s.storesMetadata {
		return ctx, sent
	}
	return &compressorContext{grpc.NewContextWithServerTransportStream(ctx, sent)}, sent
}

func (s *sentMetadata) SetHeader(md metadata.MD) error {
	s.note(&s.header, md)
	return s.ServerTransportStream.SetHeader(md)
}

func (s *sentMetadata) SendHeader(md metadata.MD) error {
	s.note(&s.header, md)
	return s.ServerTransportStream.SendHeader(md)
}

func (s *sentMetadata) SetTrailer(md metadata.MD) error {
	s.note(&s.trailer, md)
	return s.ServerTransportStream.SetTrailer(md)
}

func (s *sentMetadata) note(to *http.Header, md metadata.MD) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if *to == nil {
		*to = make(http.Header)
	}
	for name, values := range toHeader(md) {
		(*to)[name] = append((*to)[name], values...)
	}
}

// snapshot returns what was sent so far. A goroutine that the handler has left behind may go on.
func (s *sentMetadata) snapshot() (header, trailer http.Header) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return clone(s.header), clone(s.trailer)
}

func clone(h http.Header) http.Header {
	c := maps.Clone(h)
	for name, values := range c {
		c[name] = slices.Clone(values)
	}
	return c
}
