// What all transports share. A transport sends one request and returns one reply; it never retries.
import type { ErrorData } from './generated/types.js'
import { isObject } from './json.js'
import type { ReadFile, Settings } from './options.js'
import type { Dial } from './survey.js'

export const ACCESS_CLASS = -32013 // the JSON-RPC code of errors about keys and permissions
export const IDLE_MS = 30_000
export const REPLY_BYTES_MAX = 16 << 20
const UNAVAILABLE_CLASS = -32014
const EXCERPT_LENGTH = 200
/**
 * How a node rejects a request without reading it. A status alone proves nothing, because a proxy
 * can turn the 502 that follows an executed request into any other status.
 */
const NODE_REJECTION = /^this (Host header|origin) is not allowed/

export interface RpcError { code: number, message: string, data: ErrorData }
export interface Reply { id?: unknown, result?: unknown, error?: RpcError }

export interface Attempt {
  readonly url: string
  /** The transport must not reuse a connection of an earlier generation. */
  readonly generation: number
  readonly id: number
  readonly body: string
  readonly poll: boolean
  /** Set by the transport: the request may have reached a node. */
  sent: boolean
  /** Set by the transport: stops the attempt. If `sent` is false afterwards, it stays false. */
  abandon?: (timedOut: boolean) => void
}

export interface Transport {
  send(attempt: Attempt): Promise<Reply>
  close(): void
}

/** The transports of a JavaScript runtime. */
export interface Platform {
  readFile?: ReadFile
  /** Missing in browsers, where a page cannot read the /readyz of another origin. */
  dial?: Dial
  http(settings: Settings): Transport
  socket(settings: Settings): Transport
}

/** An attempt that ended without a reply. `permanent`: this node would fail the same way again. */
export class Failure extends Error {
  constructor(message: string, readonly permanent = false, cause?: unknown) {
    super(message, cause === undefined ? undefined : { cause })
  }
}

const CERTIFICATE_CODE = /CERT|UNABLE_TO_|INVALID_(CA|PURPOSE)/
const CERTIFICATE_TEXT = /invalid peer certificate/

export function toFailure(error: unknown): Failure {
  if (error instanceof Failure) return error
  const outer = isObject(error) ? error : { message: String(error) }
  const { code, message } = (isObject(outer.cause) ? outer.cause : outer) as Record<string, string>
  const text = (message || code || 'connection failed').trim()
  if (CERTIFICATE_CODE.test(code) || CERTIFICATE_TEXT.test(text)) {
    return new Failure(`certificate rejected: ${text}; check ca and the host name`, true, error)
  }
  if (/wrong.version.number|packet.length.too.long/i.test(text)) {
    return new Failure('the node does not use TLS; use http or ws, without ca', true, error)
  }
  return new Failure(text, false, error)
}

/** Whether a value has a result, or an error that says what became of the request. */
export function isReply(value: unknown): value is Reply {
  if (!isObject(value)) return false
  const { error } = value
  if (error === undefined) return isObject(value.result)
  return isObject(error) && typeof error.message === 'string' && isObject(error.data) &&
    typeof error.data.code === 'string'
}

/** Whether an error says that the node takes no such request now, whatever it contains. */
export function isGeneralDelay({ code, data }: RpcError): boolean {
  return code === UNAVAILABLE_CLASS && data.code !== 'not_supported_yet'
}

export function parseReply(text: string): Reply | undefined {
  try {
    const value: unknown = JSON.parse(text)
    return isReply(value) ? value : undefined
  } catch {
    return undefined
  }
}

const isRejection = (status: number): boolean => status >= 300 && status < 500

export function statusFailure(status: number, body = ''): Failure {
  const hint = status === 421 ? 'the node does not answer to this Host; see origins in cluster.conf'
    : status >= 300 && status < 400 ? 'redirects are not followed' : 'not a JSON-RPC reply'
  // A proxy's error page may quote the request's headers.
  const excerpt = body.replace(/plk1_[\w-]*/g, '[key]').slice(0, EXCERPT_LENGTH)
  return new Failure(`HTTP ${status}: ${excerpt.replace(/[\s\p{Cc}]+/gu, ' ').trim() || hint}`,
    isRejection(status) && status !== 408 && status !== 429)
}

/** Interprets a complete HTTP response. */
export function readResponse(attempt: Attempt, status: number, body: string): Reply {
  const reply = parseReply(body)
  if (reply && (reply.id === attempt.id || (reply.id === null && reply.error))) return reply
  if (isRejection(status) && NODE_REJECTION.test(body)) attempt.sent = false
  throw statusFailure(status, status === 200 ? '' : body)
}

export function requestHeaders(key: string): Record<string, string> {
  return { 'content-type': 'application/json', ...key ? { authorization: `Bearer ${key}` } : {} }
}

export function fetchTransport(settings: Settings): Transport {
  if (settings.ca !== undefined) {
    throw new TypeError('ca cannot be used with fetch; make the runtime trust the CA instead')
  }
  const keeping = requestHeaders(settings.key)
  // The runtime owns the connections, so after a failure the next request asks the node to close
  // its connection. Browsers drop this header.
  const closing = { ...keeping, connection: 'close' }
  let failing = false
  const send = settings.fetch ?? ((url, init) => fetch(url, init))
  return {
    async send(attempt) {
      const controller = new AbortController()
      attempt.abandon = () => controller.abort()
      attempt.sent = true // fetch does not reveal whether it connected
      const headers = failing ? closing : keeping
      failing = false // also if this runtime rejects the header
      const response = await send(attempt.url, { method: 'POST', headers, body: attempt.body,
        redirect: 'manual', signal: controller.signal })
      const status = response.type === 'opaqueredirect' ? 302 : response.status
      failing ||= status >= 500
      const reply = readResponse(attempt, status, await response.text())
      failing ||= reply.error?.data.retryable === true && reply.error.data.code !== 'overloaded'
      return reply
    },
    close() { /* the runtime owns the connections */ },
  }
}
