package canonjson

import "encoding/binary"

// headerSize is that of the two lengths before a packed member.
const headerSize = 8

// Pack writes members one after the other so that no other list of members gives
// the same bytes.
func Pack(members []Member) []byte {
	var b []byte
	for _, m := range members {
		b = appendMember(b, m.Name, m.Value)
	}
	return b
}

func appendMember(b []byte, name string, value []byte) []byte {
	start := len(b)
	return EndMember(append(BeginMember(b, name), value...), start)
}

// BeginMember starts a packed member whose value the caller appends in place. EndMember completes it.
func BeginMember(b []byte, name string) []byte {
	b = binary.BigEndian.AppendUint32(b, uint32(len(name)))
	return append(binary.BigEndian.AppendUint32(b, 0), name...)
}

// EndMember completes the member that begins at b[start] and ends with b.
func EndMember(b []byte, start int) []byte {
	value := start + headerSize + int(binary.BigEndian.Uint32(b[start:]))
	binary.BigEndian.PutUint32(b[start+headerSize/2:], uint32(len(b)-value))
	return b
}

// Unpack reverses Pack. The values share the memory of b.
func Unpack(b []byte) []Member {
	var members []Member
	for len(b) > 0 {
		value := headerSize + int(binary.BigEndian.Uint32(b))
		end := value + int(binary.BigEndian.Uint32(b[headerSize/2:]))
		members, b = append(members, Member{Name: string(b[headerSize:value]), Value: b[value:end:end]}), b[end:]
	}
	return members
}
