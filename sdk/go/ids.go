package payledger

import (
	"crypto/rand"
	"crypto/sha1"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"strings"
	"time"
)

// NewID returns a new payment id, a UUIDv7. Store it before paying, and reuse it for every retry.
func NewID() string {
	id := random(16)
	binary.BigEndian.PutUint64(id, uint64(time.Now().UnixMilli())<<16|uint64(id[6])<<8|uint64(id[7]))
	return formatUUID(id, 7)
}

// IDFrom derives a payment id, a UUIDv5, from a name such as "order:7:1". The namespace is a random
// UUID that you keep private, because anyone who can guess an id can consume it.
func IDFrom(namespace, name string) (string, error) {
	space, ok := parseUUID(namespace)
	if !ok {
		return "", invalid("the namespace must be a UUID")
	}
	sum := sha1.Sum(append(space, name...))
	return formatUUID(sum[:16], 5), nil
}

// NewKey returns a new API key, and the fingerprint that User.Create and Key.Create take.
func NewKey() (key, fingerprint string) {
	key = "plk1_" + base64.RawURLEncoding.EncodeToString(random(32))
	sum := sha256.Sum256([]byte(key))
	return key, hex.EncodeToString(sum[:])
}

func random(count int) []byte {
	data := make([]byte, count)
	if _, err := rand.Read(data); err != nil {
		panic("payledger: the system's random source failed: " + err.Error())
	}
	return data
}

func formatUUID(id []byte, version byte) string {
	id[6], id[8] = id[6]&0x0f|version<<4, id[8]&0x3f|0x80
	var digits [32]byte
	hex.Encode(digits[:], id)
	text := string(digits[:])
	return text[:8] + "-" + text[8:12] + "-" + text[12:16] + "-" + text[16:20] + "-" + text[20:]
}

func parseUUID(text string) ([]byte, bool) {
	if len(text) != 36 || text[8] != '-' || text[13] != '-' || text[18] != '-' || text[23] != '-' {
		return nil, false
	}
	id, err := hex.DecodeString(strings.ReplaceAll(text, "-", ""))
	return id, err == nil && len(id) == 16
}
