/** An API key, and the fingerprint that `user.create` and `key.create` take. */
export interface NewKey {
  key: string
  fingerprint: string
}

// Written without type arguments, which Uint8Array lacks before TypeScript 5.7.
type Bytes = ReturnType<typeof Uint8Array.of>

interface WebCrypto {
  getRandomValues(bytes: Bytes): Bytes
  subtle: { digest(algorithm: string, bytes: Bytes): Promise<ArrayBuffer> }
}

export async function generateKey(source: WebCrypto): Promise<NewKey> {
  const base64 = btoa(String.fromCharCode(...source.getRandomValues(new Uint8Array(32))))
  const key = `plk1_${base64.replaceAll('+', '-').replaceAll('/', '_').replace('=', '')}`
  const hash = new Uint8Array(await source.subtle.digest('SHA-256', new TextEncoder().encode(key)))
  const fingerprint = Array.from(hash, (byte) => byte.toString(16).padStart(2, '0')).join('')
  return { key, fingerprint }
}
