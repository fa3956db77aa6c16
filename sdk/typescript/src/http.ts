// HTTP through node:http, which supports a private CA and costs far less CPU time than fetch.
import * as http from 'node:http'
import * as https from 'node:https'
import { VERSION } from './generated/tables.js'
import type { Settings } from './options.js'
import type { Dial } from './survey.js'
import { Failure, IDLE_MS, REPLY_BYTES_MAX, readResponse, requestHeaders } from './transport.js'
import type { Transport } from './transport.js'

const EMULATED = 'Deno' in globalThis || 'Bun' in globalThis

/** The connections of one generation. They close when the last user has released them. */
class Pool {
  readonly plain: http.Agent
  readonly secure: https.Agent
  users = 1 // the requests in flight, and the transport until it replaces the pool

  constructor(readonly generation: number, ca: string | undefined) {
    // An agent destroys a socket at its timeout only while the socket is idle.
    const options = { keepAlive: true, timeout: IDLE_MS, autoSelectFamily: true }
    this.plain = new http.Agent(options)
    this.secure = new https.Agent({ ...options, ca })
  }

  release(): void {
    if (--this.users > 0) return
    this.plain.destroy()
    this.secure.destroy()
  }
}

export function httpTransport({ key, ca }: Settings): Transport {
  const headers = { ...requestHeaders(key), 'user-agent': `payledger-typescript/${VERSION}` }
  let current = new Pool(0, ca)
  return {
    async send(attempt) {
      if (attempt.generation > current.generation) {
        current.release()
        current = new Pool(attempt.generation, ca)
      }
      const pool = current
      pool.users++
      const tls = attempt.url.startsWith('https')
      const [status, body] = await new Promise<[number, string]>((resolve, reject) => {
        const request = (tls ? https : http).request(attempt.url,
          { method: 'POST', headers, agent: tls ? pool.secure : pool.plain, ca })
        attempt.abandon = () => request.destroy()
        request.on('error', reject)
        if (EMULATED) {
          attempt.sent = true // their node:http does not report reliably when it has connected
        } else {
          request.on('socket', (socket) => {
            const connected = (): void => { attempt.sent = true }
            if (request.reusedSocket || !socket.connecting) connected()
            else socket.once(tls ? 'secureConnect' : 'connect', connected)
          })
        }
        request.on('response', (response) => {
          const chunks: Buffer[] = []
          let size = 0
          response.on('data', (chunk: Buffer) => {
            chunks.push(chunk)
            size += chunk.length
            if (size > REPLY_BYTES_MAX) request.destroy(new Failure('the reply is too large'))
          })
          response.on('error', () => reject(new Failure('the connection broke during the reply')))
          response.on('end', () => {
            resolve([response.statusCode ?? 0, Buffer.concat(chunks).toString()])
          })
        })
        request.end(attempt.body)
      }).finally(() => pool.release())
      return readResponse(attempt, status, body)
    },
    close() {
      current.release()
    },
  }
}

/** A measurement has its own connection, so it never takes one that a call could have used. */
export const dialHttp: Dial = ({ ca }, url, end, idle) => {
  const pool = new Pool(0, ca)
  const tls = url.startsWith('https')
  let request: http.ClientRequest | undefined
  end.addEventListener('abort', () => {
    request?.destroy()
    pool.release()
  })
  idle.addEventListener('abort', () => { // unref has no effect on these
    if (request?.socket?.connecting || EMULATED) request?.destroy()
  })
  return () => new Promise((resolve, reject) => {
    end.throwIfAborted()
    request = (tls ? https : http).get(url, { agent: tls ? pool.secure : pool.plain, ca })
    request.on('error', reject).on('socket', (socket) => EMULATED || socket.unref())
    request.on('response', (response) => {
      const { statusCode, headers } = response
      response.on('error', reject).resume().on('end', () => {
        resolve([statusCode, headers['payledger-role'], headers['payledger-node']])
      })
    })
  })
}
