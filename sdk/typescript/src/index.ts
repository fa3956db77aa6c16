// The entry point for browsers and other runtimes that have only web APIs.
import { BaseClient } from './client.js'
import { formatUuid, timeOrdered } from './ids.js'
import { generateKey } from './keys.js'
import type { NewKey } from './keys.js'
import type { ClientOptions } from './options.js'
import { standardSocketTransport } from './socket.js'
import { fetchTransport } from './transport.js'

export * from './shared.js'

/** A client of one cluster. It connects on first use. Create one and share it. */
export class Client extends BaseClient {
  constructor(options: ClientOptions = {}) {
    super(options,
      { http: fetchTransport, socket: ({ key, ca }) => standardSocketTransport(key, ca) })
  }
}

/** Creates a payment id (UUIDv7). Store it before paying, and reuse it for every retry. */
export function newId(): string {
  return timeOrdered(formatUuid(crypto.getRandomValues(new Uint8Array(16)), 4))
}

/** Creates an API key and its fingerprint. */
export function newKey(): Promise<NewKey> {
  return generateKey(crypto)
}
