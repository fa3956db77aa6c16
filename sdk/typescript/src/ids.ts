export const UUID = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/i

/** Formats 16 bytes as a UUID of the given version (RFC 9562). */
export function formatUuid(bytes: Uint8Array, version: number): string {
  bytes[6] = (bytes[6] & 0x0f) | (version << 4)
  bytes[8] = (bytes[8] & 0x3f) | 0x80
  const hex = Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join('')
  return hex.replace(/^(.{8})(.{4})(.{4})(.{4})(.{12}).*/, '$1-$2-$3-$4-$5')
}

/** Turns a random UUID into a UUIDv7 of the current time. */
export function timeOrdered(random: string): string {
  const time = Date.now().toString(16).padStart(12, '0')
  return `${time.slice(0, 8)}-${time.slice(8)}-7${random.slice(15)}`
}

/** SHA-1 (FIPS 180-4). The platforms' own is asynchronous in browsers. */
function sha1(message: Uint8Array): Uint8Array {
  const rotate = (word: number, bits: number): number => (word << bits) | (word >>> (32 - bits))
  const padded = new Uint8Array(Math.ceil((message.length + 9) / 64) * 64)
  const view = new DataView(padded.buffer)
  padded.set(message)
  padded[message.length] = 0x80
  view.setBigUint64(padded.length - 8, BigInt(message.length) * 8n)
  let state = [0x67452301, 0xefcdab89, 0x98badcfe, 0x10325476, 0xc3d2e1f0]
  const words = new Int32Array(80)
  for (let block = 0; block < padded.length; block += 64) {
    let [a, b, c, d, e] = state
    for (let t = 0; t < 80; t++) {
      words[t] = t < 16 ? view.getInt32(block + 4 * t)
        : rotate(words[t - 3] ^ words[t - 8] ^ words[t - 14] ^ words[t - 16], 1)
      const mixed = t < 20 ? ((b & c) | (~b & d)) + 0x5a827999
        : t < 40 ? (b ^ c ^ d) + 0x6ed9eba1
          : t < 60 ? ((b & c) | (b & d) | (c & d)) + 0x8f1bbcdc
            : (b ^ c ^ d) + 0xca62c1d6
      ;[a, b, c, d, e] = [(rotate(a, 5) + mixed + e + words[t]) | 0, a, rotate(b, 30), c, d]
    }
    state = [a, b, c, d, e].map((word, index) => (word + state[index]) | 0)
  }
  state.forEach((word, index) => view.setInt32(4 * index, word))
  return padded.slice(0, 20)
}

/**
 * Derives a payment id (UUIDv5) from a name, for callers that cannot store an id.
 * Keep the namespace private: anyone who can guess an id can consume it. A refused id stays
 * refused, so put an attempt number in the name (`order:7:1`) and give the payment a `reference`.
 */
export function idFrom(namespace: string, name: string): string {
  if (typeof namespace !== 'string' || typeof name !== 'string') {
    throw new TypeError('the namespace and the name must be strings')
  }
  if (!UUID.test(namespace)) throw new RangeError('the namespace must be a UUID')
  if (/\p{Surrogate}/u.test(name)) throw new RangeError('the name contains a lone surrogate')
  const prefix = (namespace.match(/[0-9a-f]{2}/gi) ?? []).map((pair) => parseInt(pair, 16))
  return formatUuid(sha1(Uint8Array.from([...prefix, ...new TextEncoder().encode(name)])), 5)
}
