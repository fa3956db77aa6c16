// The options of a client and of a call, and their validation.
import { isObject } from './json.js'

export interface ClientOptions {
  /** URLs (`http`, `https`, `ws`, `wss`) or `HOST:PORT`. Default: `PAYLEDGER_NODES`. */
  nodes?: string | readonly string[] | undefined
  /** The API key. Default: `PAYLEDGER_KEY`. An empty string sends no key. Prefer `withKey`. */
  key?: string
  /** PEM text of the CA that signed the nodes' certificates. With it, `HOST:PORT` means HTTPS.
   * Default: the file in `PAYLEDGER_CA`, unless a node is an `http` or `ws` URL. */
  ca?: string | undefined
  /** The deadline of each call, including all retries. Default: 15,000. */
  timeoutMs?: number | undefined
  /** Whether concurrent payments travel in one request. Default: true. */
  coalesce?: boolean | undefined
  /** Start at the first node, fail over in the given order, and measure nothing. */
  inOrder?: boolean | undefined
  /** Sends the HTTP requests, in place of the platform's default. */
  fetch?: ((url: string, init: RequestInit) => Promise<Response>) | undefined
  /** Called before each retry. Exceptions that it throws are ignored. */
  onRetry?: ((info: RetryInfo) => unknown) | undefined
}

export interface CallOptions {
  /** The deadline of this call, or of each page of a list. */
  timeoutMs?: number | undefined
  /** Stops the wait, not the payment. A write that was sent rejects with `OutcomeUnknown`. */
  signal?: AbortSignal | undefined
}

export interface RetryInfo {
  method: string
  /** The URL of the node that failed. */
  node: string
  /** The number of the failed attempt, from 1. */
  attempt: number
  reason: string
  waitMs: number
}

export interface Settings extends ClientOptions {
  nodes: string[]
  key: string
  timeoutMs: number
}

const TIMEOUT_MS_DEFAULT = 15_000
const CLIENT_OPTIONS = { nodes: '', key: 'string', ca: 'string', timeoutMs: 'number',
  coalesce: 'boolean', fetch: 'function', onRetry: 'function', inOrder: 'boolean' }
const CALL_OPTIONS = { timeoutMs: 'number', signal: 'object' }

function check(options: unknown, types: Record<string, string>): void {
  if (!isObject(options)) {
    throw new TypeError(`the options must be an object: { ${Object.keys(types).join(', ')} }`)
  }
  for (const [name, value] of Object.entries(options)) {
    if (!Object.hasOwn(types, name)) {
      throw new TypeError(`unknown option ${name}; use ${Object.keys(types).join(', ')}`)
    }
    if (value !== undefined && types[name] && typeof value !== types[name]) {
      throw new TypeError(`option ${name} must be of type ${types[name]}, not ${typeof value}`)
    }
  }
  if (typeof options.timeoutMs === 'number' && !(options.timeoutMs > 0)) {
    throw new RangeError(`timeoutMs must be greater than 0, not ${options.timeoutMs}`)
  }
}

export function checkCallOptions(options: CallOptions): void {
  check(options, CALL_OPTIONS)
  if (options.signal && typeof options.signal.addEventListener !== 'function') {
    throw new TypeError('option signal must be an AbortSignal, such as controller.signal')
  }
}

function environment(name: string): string | undefined {
  try {
    return process.env[name]
  } catch {
    return undefined // a browser, or Deno without permission
  }
}

function nodeUrl(node: unknown, tls: boolean): string {
  if (typeof node !== 'string') throw new TypeError(`a node must be a string, not ${typeof node}`)
  if (/@|plk1_/.test(node)) {
    throw new RangeError('a node address must not contain credentials; use the option key')
  }
  const text = /^[^/]+:[0-9]+$/.test(node) ? `${tls ? 'https' : 'http'}://${node}` : node
  let url: URL | undefined
  try {
    if (/^(http|ws)s?:\/\/[^/?#\s][^?#\s]*$/i.test(text)) url = new URL(text)
  } catch { /* reported below */ }
  if (url === undefined || url.port === '0') {
    throw new RangeError(`node ${JSON.stringify(node)} is neither HOST:PORT nor an http, https, ` +
      'ws or wss URL')
  }
  if (tls && !url.protocol.endsWith('s:')) {
    throw new RangeError(`ca is set, but node ${node} does not use TLS; use https or wss`)
  }
  return `${url.protocol}//${url.host}${url.pathname.replace(/(\/v1)?\/?$/, '')}/v1`
}

export type ReadFile = (path: string) => string

function environmentCa(nodes: unknown[], readFile: ReadFile | undefined): string | undefined {
  const path = environment('PAYLEDGER_CA')
  if (!path || !readFile || nodes.some((node) => /^(http|ws):\/\//i.test(String(node)))) {
    return undefined
  }
  let text: string
  try {
    text = readFile(path)
  } catch (cause) {
    throw new RangeError(`PAYLEDGER_CA: cannot read ${path}`, { cause })
  }
  if (!text.includes('-----BEGIN CERTIFICATE-----')) {
    throw new RangeError(`PAYLEDGER_CA: ${path} is not a PEM certificate`)
  }
  return text
}

export function readSettings(options: ClientOptions, readFile?: ReadFile): Settings {
  if (isObject(options) && 'key' in options && (options.key ?? null) === null) {
    throw new TypeError(`key must not be ${String(options.key)}: pass a key, '' for none, or ` +
      'omit it to use PAYLEDGER_KEY')
  }
  check(options, CLIENT_OPTIONS)
  const { nodes = environment('PAYLEDGER_NODES') ?? '', timeoutMs = TIMEOUT_MS_DEFAULT } = options
  const list: unknown = typeof nodes === 'string' ? nodes.split(/[\s,]+/).filter(Boolean) : nodes
  if (!Array.isArray(list)) throw new TypeError('nodes must be a string or an array of strings')
  if (list.length === 0) throw new RangeError('no nodes: pass nodes or set PAYLEDGER_NODES')
  const given = options.key ?? environment('PAYLEDGER_KEY')
  const key = given?.trim() ?? ''
  if (key === '' && given !== undefined && options.key === undefined) {
    throw new RangeError('PAYLEDGER_KEY is empty: set it to an API key, or unset it')
  }
  if (key !== '' && !/^plk1_[\w-]{43}$/.test(key)) {
    throw new RangeError('the key is malformed: an API key is plk1_ followed by 43 characters')
  }
  const ca = options.ca ?? environmentCa(list, readFile)
  if (ca !== undefined && !ca.includes('-----BEGIN CERTIFICATE-----')) {
    throw new RangeError('ca must be the PEM text of a certificate, not a file name')
  }
  const urls = new Set(list.map((node) => nodeUrl(node, ca !== undefined)))
  return { ...options, nodes: [...urls], key, ca, timeoutMs }
}
