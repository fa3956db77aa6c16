// The entry point for Node.js, Deno and Bun.
import { X509Certificate, randomUUID, webcrypto } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { resolve } from 'node:path'
import { BaseClient } from './client.js'
import { dialHttp, httpTransport } from './http.js'
import { timeOrdered } from './ids.js'
import { generateKey } from './keys.js'
import type { NewKey } from './keys.js'
import type { ClientOptions, Settings } from './options.js'
import { SUBPROTOCOL, socketTransport, standardSocketTransport } from './socket.js'
import type { Socket } from './socket.js'
import { REPLY_BYTES_MAX, fetchTransport } from './transport.js'
import type { Transport } from './transport.js'

export * from './shared.js'

function http(settings: Settings): Transport {
  return settings.fetch ? fetchTransport(settings) : httpTransport(settings)
}

type SocketClass = new (url: string, protocol: string, options: object) => Socket

/** An ES module bundle cannot run the CommonJS code of `ws`, so it loads the installed package. */
function findWs(): SocketClass | undefined {
  try {
    // eslint-disable-next-line @typescript-eslint/no-require-imports -- an optional dependency
    const found: unknown = require('ws')
    if (typeof found === 'function') return found as SocketClass
  } catch { /* not installed, or in such a bundle */ }
  try {
    return createRequire(resolve(process.argv[1]))('ws') as SocketClass
  } catch {
    return undefined
  }
}

/** Prefers the package `ws`: the global WebSocket takes no CA and cannot be unreferenced. */
function socket({ key, ca }: Settings): Transport {
  const Ws = findWs()
  if (!Ws) return standardSocketTransport(key, ca)
  const options = { ca, tls: { ca }, // Bun reads the CA from `tls`
    perMessageDeflate: false, maxPayload: REPLY_BYTES_MAX, autoSelectFamily: true }
  return socketTransport(key, (url) => new Ws(url, SUBPROTOCOL, options))
}

/** A client of one cluster. It connects on first use. Create one and share it. */
export class Client extends BaseClient {
  constructor(options: ClientOptions = {}) {
    super(options, { http, socket, dial: dialHttp, readFile: (path) => readFileSync(path, 'utf8') })
    try {
      if (options.ca !== undefined) new X509Certificate(options.ca)
    } catch (cause) {
      throw new RangeError('ca is not a valid PEM certificate', { cause })
    }
  }
}

/** Creates a payment id (UUIDv7). Store it before paying, and reuse it for every retry. */
export function newId(): string {
  return timeOrdered(randomUUID())
}

/** Creates an API key and its fingerprint. */
export function newKey(): Promise<NewKey> {
  return generateKey(webcrypto)
}
