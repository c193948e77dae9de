package idemrpc

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"math"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/idembolt/idem"
)

const (
	// maxFieldParts leaves room in a fingerprint for what a call adds to its message.
	maxFieldParts    = 56
	maxPartNameBytes = 64
	fieldPart        = "field "
	unknownFields    = "unknown fields"
	otherFields      = "other fields"
	// maxAnyDepth bounds how deep an Any is looked into: each level copies what is below it. Deeper ones count as bytes.
	maxAnyDepth = 4
	lengthBytes = 8
)

// Parts splits a message for idem.Do, so that a mismatch names the field that differs: "field amount", or "field
// payment.amount" for one of a message within. Two messages are the same content if they mean the same:
//
//   - the order of fields and of the entries of a map does not matter, that of a list does;
//   - a field without presence that holds its default is the same as one that was not sent;
//   - -0 is 0, and every NaN is the same;
//   - an Any in a field is compared by the message it holds, if its type is linked into the
//     program; any other Any is compared by its bytes;
//   - fields that the program does not know count, all together as "unknown fields".
//
// A field that is renamed, or known to one release of a service and not to the next, makes a mismatch of a retry that is on
// its way over the deployment. Nil has no parts.
func Parts(m proto.Message) idem.Parts {
	if m == nil {
		return nil
	}
	top := fieldsOf(m.ProtoReflect())
	parts := make(idem.Parts, 0, len(top)+8)
	for _, f := range top {
		parts = appendParts(parts, "", f)
	}
	if len(parts) > maxFieldParts { // then without the fields of messages within, and the last ones together
		parts = parts[:0]
		for _, f := range top[:min(len(top), maxFieldParts-1)] {
			parts = append(parts, partOf(nameOf(f.desc), appendValue(nil, f.desc, f.value, 0)))
		}
		if len(top) >= maxFieldParts {
			parts = append(parts, idem.Part{Name: otherFields, Data: appendFields(nil, top[maxFieldParts-1:], 0)})
		}
	}
	if unknown := m.ProtoReflect().GetUnknown(); len(unknown) > 0 {
		parts = append(parts, idem.Part{Name: unknownFields, Data: appendUnknown(nil, unknown)})
	}
	return parts
}

// appendParts adds the part of a field, and one for each field of a message within: requests often wrap the one thing
// that they are about. That the message is there at all is a part, too, since it may be empty.
func appendParts(parts idem.Parts, prefix string, f field) idem.Parts {
	name := prefix + nameOf(f.desc)
	if prefix != "" || f.desc.Message() == nil || f.desc.IsList() || f.desc.IsMap() || strings.HasPrefix(string(f.desc.Message().FullName()), "google.") {
		return append(parts, partOf(name, appendValue(nil, f.desc, f.value, 0)))
	}
	m := f.value.Message()
	parts = append(parts, partOf(name, appendUnknown(nil, m.GetUnknown())))
	for _, inner := range fieldsOf(m) {
		parts = appendParts(parts, name+".", inner)
	}
	return parts
}

// nameOf is the name of a field; that of an extension says where it is from, since it may be called like a field.
func nameOf(desc protoreflect.FieldDescriptor) string {
	if desc.IsExtension() {
		return "[" + string(desc.FullName()) + "]"
	}
	return string(desc.Name())
}

func partOf(field string, data []byte) idem.Part {
	name := fieldPart + field
	if len(name) > maxPartNameBytes {
		sum := sha256.Sum256([]byte(field))
		name = fieldPart + "sha256:" + hex.EncodeToString(sum[:16])
	}
	return idem.Part{Name: name, Data: data}
}

type field struct {
	desc  protoreflect.FieldDescriptor
	value protoreflect.Value
}

// fieldsOf returns the fields that are set, by their numbers.
func fieldsOf(m protoreflect.Message) []field {
	var fields []field
	m.Range(func(desc protoreflect.FieldDescriptor, value protoreflect.Value) bool {
		if desc.HasPresence() || desc.IsList() || desc.IsMap() || !isNegativeZero(desc, value) {
			fields = append(fields, field{desc, value})
		}
		return true
	})
	slices.SortFunc(fields, func(a, b field) int { return cmp.Compare(a.desc.Number(), b.desc.Number()) })
	return fields
}

func isNegativeZero(desc protoreflect.FieldDescriptor, value protoreflect.Value) bool {
	return (desc.Kind() == protoreflect.FloatKind || desc.Kind() == protoreflect.DoubleKind) && value.Float() == 0
}

// appendFields and what it calls write in place, with lengths put in afterwards: to copy each message into the one around
// it would take a time that grows with the depth, which clients choose.
func appendFields(b []byte, fields []field, depth int) []byte {
	for _, f := range fields {
		b = binary.AppendUvarint(b, uint64(f.desc.Number()))
		b = appendSized(b, func(b []byte) []byte { return appendValue(b, f.desc, f.value, depth) })
	}
	return b
}

// appendSized appends what write appends, behind its length.
func appendSized(b []byte, write func([]byte) []byte) []byte {
	start := len(b) + lengthBytes
	b = write(append(b, make([]byte, lengthBytes)...))
	binary.BigEndian.PutUint64(b[start-lengthBytes:], uint64(len(b)-start))
	return b
}

func appendValue(b []byte, desc protoreflect.FieldDescriptor, value protoreflect.Value, depth int) []byte {
	switch {
	case desc.IsList():
		list := value.List()
		b = slices.Grow(b, list.Len()*(lengthBytes+1))
		for i := range list.Len() {
			b = appendSized(b, func(b []byte) []byte { return appendSingle(b, desc, list.Get(i), depth) })
		}
		return b
	case desc.IsMap():
		return appendMap(b, desc, value.Map(), depth)
	}
	return appendSingle(b, desc, value, depth)
}

// appendMap appends the hashes of the entries in order.
func appendMap(b []byte, desc protoreflect.FieldDescriptor, m protoreflect.Map, depth int) []byte {
	sums := make([][sha256.Size]byte, 0, m.Len())
	start := len(b)
	m.Range(func(key protoreflect.MapKey, value protoreflect.Value) bool {
		b = appendSized(b[:start], func(b []byte) []byte { return appendSingle(b, desc.MapKey(), key.Value(), depth) })
		b = appendSingle(b, desc.MapValue(), value, depth)
		sums = append(sums, sha256.Sum256(b[start:]))
		return true
	})
	slices.SortFunc(sums, func(a, b [sha256.Size]byte) int { return bytes.Compare(a[:], b[:]) })
	b = b[:start]
	for _, sum := range sums {
		b = append(b, sum[:]...)
	}
	return b
}

func appendSingle(b []byte, desc protoreflect.FieldDescriptor, value protoreflect.Value, depth int) []byte {
	switch desc.Kind() {
	case protoreflect.MessageKind, protoreflect.GroupKind:
		return appendMessage(b, value.Message(), depth)
	case protoreflect.StringKind:
		return append(b, value.String()...)
	case protoreflect.BytesKind:
		return append(b, value.Bytes()...)
	case protoreflect.BoolKind:
		if value.Bool() {
			return append(b, 1)
		}
		return append(b, 0)
	case protoreflect.EnumKind:
		return binary.AppendVarint(b, int64(value.Enum()))
	case protoreflect.FloatKind, protoreflect.DoubleKind:
		return binary.BigEndian.AppendUint64(b, floatBits(value.Float()))
	case protoreflect.Uint32Kind, protoreflect.Uint64Kind, protoreflect.Fixed32Kind, protoreflect.Fixed64Kind:
		return binary.AppendUvarint(b, value.Uint())
	}
	return binary.AppendVarint(b, value.Int())
}

func floatBits(f float64) uint64 {
	switch {
	case f == 0:
		return 0
	case math.IsNaN(f):
		return math.Float64bits(math.NaN())
	}
	return math.Float64bits(f)
}

// appendMessage ends with what is not known of the message, which no field can be taken for: their numbers begin at 1.
func appendMessage(b []byte, m protoreflect.Message, depth int) []byte {
	if desc := m.Descriptor(); desc.FullName() == "google.protobuf.Any" && depth < maxAnyDepth {
		packed := &anypb.Any{TypeUrl: m.Get(desc.Fields().ByNumber(1)).String(), Value: m.Get(desc.Fields().ByNumber(2)).Bytes()}
		if held, err := packed.UnmarshalNew(); err == nil {
			b = append(append(append(b, "any "...), packed.MessageName()...), 0)
			return appendMessage(b, held.ProtoReflect(), depth+1)
		}
	}
	b = appendFields(b, fieldsOf(m), depth)
	if unknown := m.GetUnknown(); len(unknown) > 0 {
		b = appendUnknown(append(b, 0), unknown)
	}
	return b
}

// appendUnknown appends fields that are not known in the order of their bytes. One of them may be a map, which a client
// writes in another order each time; the order of a list that the program does not know cannot matter to it.
func appendUnknown(b []byte, unknown protoreflect.RawFields) []byte {
	// A field may be only two bytes long, so each is represented by offsets. A message is smaller than 2 GiB.
	type span struct{ from, to uint32 }
	next := func(from uint32) uint32 {
		_, _, n := protowire.ConsumeField(unknown[from:])
		if n < 0 { // protobuf has parsed them before
			return uint32(len(unknown))
		}
		return from + uint32(n)
	}
	count := 0
	for at := uint32(0); int(at) < len(unknown); at = next(at) {
		count++
	}
	fields, at := make([]span, count), uint32(0)
	for i := range fields {
		fields[i] = span{at, next(at)}
		at = fields[i].to
	}
	slices.SortFunc(fields, func(x, y span) int { return bytes.Compare(unknown[x.from:x.to], unknown[y.from:y.to]) })
	b = slices.Grow(b, len(unknown))
	for _, f := range fields {
		b = append(b, unknown[f.from:f.to]...)
	}
	return b
}
