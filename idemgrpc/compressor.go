package idemgrpc

import (
	"context"
	"runtime"
)

// This file is the one place where idem decides by the call stack, and it is used only with Config.StoreHeaders.
//
// grpc.SetSendCompressor and grpc.ClientSupportedCompressors accept only gRPC's internal stream type, which they find under
// the context key that grpc.SetHeader uses too. A handler cannot simply get that stream: once the client disconnects, it
// discards the metadata that the retry needs. gRPC has no API that serves both.
//
// If gRPC renames these functions, they return an error and the compressor stays unchanged. Keys and stored metadata do not
// depend on this file.

// compressorContext gives gRPC's own stream to the compressor functions, and sentMetadata to every other caller.
type compressorContext struct{ context.Context }

// Value implements context.Context.
func (c *compressorContext) Value(key any) any {
	value := c.Context.Value(key)
	if sent, ok := value.(*sentMetadata); ok && calledForCompressor() {
		return sent.ServerTransportStream
	}
	return value
}

// calledForCompressor reports whether a compressor function started the current lookup of the stream.
func calledForCompressor() bool {
	const pkg = "google.golang.org/grpc."
	var stack [128]uintptr
	frames := runtime.CallersFrames(stack[:runtime.Callers(2, stack[:])])
	for {
		frame, more := frames.Next()
		if frame.Function == pkg+"SetSendCompressor" || frame.Function == pkg+"ClientSupportedCompressors" {
			return true
		}
		if !more {
			return false
		}
	}
}
