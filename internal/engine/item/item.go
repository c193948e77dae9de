// Package item is the head that every stored value begins with: what a store must know of it
// without understanding the rest.
//
//	 0  4  the owner's of the value, but that the first byte is not 0; 0 marks a removal
//	 4  4  CRC-32C of the key and of every byte of the value but these four
//	 8  8  version
//	16  8  until when it counts, in microseconds since 1970 UTC
//	24     the owner's; a removal ends here
//
// Integers are big-endian. The checksum covers the key: a value that ended up under another
// key is damaged.
package item

import (
	"encoding/binary"
	"hash/crc32"
)

// HeadBytes is how many bytes of a value are its head.
const HeadBytes = 24

// castagnoli returns the table of CRC-32C. It is made when it is first asked for: in a variable it would take time from the
// start of every program.
func castagnoli() *crc32.Table { return crc32.MakeTable(crc32.Castagnoli) }

// Stamp writes version, expiry and checksum into the head of a value. The value must have one,
// and its first byte must not be 0.
func Stamp(key, value []byte, version uint64, expires int64) {
	binary.BigEndian.PutUint64(value[8:], version)
	binary.BigEndian.PutUint64(value[16:], uint64(expires))
	binary.BigEndian.PutUint32(value[4:], sum(key, value))
}

// Removal returns the value that stands for a removed item. It may be forgotten when its time
// is over.
func Removal(key []byte, version uint64, expires int64) []byte {
	value := make([]byte, HeadBytes)
	Stamp(key, value, version, expires)
	return value
}

// IsRemoval reports whether a whole value stands for a removed item.
func IsRemoval(value []byte) bool { return value[0] == 0 }

// IsWhole reports whether a value is as it was stamped for the key.
func IsWhole(key, value []byte) bool {
	return len(value) >= HeadBytes && binary.BigEndian.Uint32(value[4:]) == sum(key, value)
}

// Version returns the version of a value, 0 if it has no head.
func Version(value []byte) uint64 {
	if len(value) < HeadBytes {
		return 0
	}
	return binary.BigEndian.Uint64(value[8:])
}

// Expires returns until when a value counts, in microseconds; 0 if it has no head.
func Expires(value []byte) int64 {
	if len(value) < HeadBytes {
		return 0
	}
	return int64(binary.BigEndian.Uint64(value[16:]))
}

// sum is the checksum over the key and both sides of the checksum's own four bytes.
func sum(key, value []byte) uint32 {
	table := castagnoli()
	return crc32.Update(crc32.Update(crc32.Checksum(key, table), table, value[:4]), table, value[8:])
}
