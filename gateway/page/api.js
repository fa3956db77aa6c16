// Requests to the node that served the page. Reads use that node's own copy of the ledger.
/** @import { Identity, List, Results } from './types.js' */

const REQUEST_MS_MAX = 15000 // a frozen machine closes no connection
const LOGIN_MS_MAX = 5000
const ATTEMPTS_MAX = 5 // of a request that meets a rate limit
const FRESH_MS = 3000 // after a write, reads wait until they include it
const SCAN_MS_MAX = 5000
const SCAN_PAGES_RESTRICTED_MAX = 8 // such a user may have a rate limit
/** Makes a read linearizable. A stale read of an idle ledger has the time of the last write. */
export const LINEARIZABLE = { stale: null }
export const SILENT = 'No response from this node. Try another node.'

/** `full` is whether the key sees all accounts. The session dispatches `rejected` on HTTP 401, and
 * `changed` after an action. */
export const session = Object.assign(new EventTarget(), { key: '', full: false, freshUntil: 0,
  identity: /** @type {Promise<Identity | null>} */ (Promise.resolve(null)) })

export const sleep = (/** @type {number} */ ms) => new Promise((done) => setTimeout(done, ms))
export const codeOf = (/** @type {unknown} */ error) => error instanceof Error && error.cause

/** @param {string} path @param {string} [body] */
export async function request(path, body) {
  const { key } = session
  const headers = { 'Content-Type': 'application/json',
    ...(key && { Authorization: `Bearer ${key}` }) }
  try {
    const response = await fetch(path, { method: body ? 'POST' : 'GET', body, headers,
      signal: AbortSignal.timeout(REQUEST_MS_MAX) })
    if (response.status === 401 && key === session.key) session.dispatchEvent(new Event('rejected'))
    return { status: response.status, text: await response.text() }
  } catch {
    throw new Error(SILENT)
  }
}

/** Keeps a number in metadata as it was written, where a double would change it.
 * @param {string} _ @param {unknown} value @param {{ source: string }} [context] */
const exact = (_, value, context) => typeof value === 'number' && context
  && context.source !== String(value) ? Reflect.get(JSON, 'rawJSON')(context.source) : value

/** Returns a method's result, or throws an Error whose `cause` is the error code.
 * @template {keyof Results} M @param {M} method @param {object} params
 * @returns {Promise<Results[M]>} */
async function call(method, params) {
  const body = JSON.stringify({ jsonrpc: '2.0', id: 1, method, params })
  for (let attempt = 1; ; attempt++) {
    const { status, text } = await request('/v1', body)
    if (!text.startsWith('{')) throw new Error(`HTTP status ${status}. ${text.slice(0, 200)}`)
    const showsMetadata = method.endsWith('.get') || Reflect.get(params, 'status') === 'pending'
      || Reflect.get(params, 'with_metadata')
    const { result, error } = JSON.parse(text, showsMetadata ? exact : undefined)
    if (!error) return result
    if (error.data.code !== 'overloaded' || attempt === ATTEMPTS_MAX) {
      throw Object.assign(new Error(error.message, { cause: error.data.code }),
        { final: !error.data.retryable, settled: error.data.recorded, data: error.data })
    }
    await sleep(1000 * attempt)
  }
}

/** @template {keyof Results} M @param {M} method @param {object} params */
export const read = (method, params) =>
  call(method, { stale: performance.now() > session.freshUntil || null, ...params })

export const busiestClients = () => call('cluster.clients', {})

/** Sends a request that is safe to repeat. Without a final response, the error's `cause` is
 * `unknown`. @template {keyof Results} M @param {M} method @param {object} params */
export async function write(method, params) {
  const result = await call(method, params).catch((error) => error.final ? error : Promise.reject(
    new Error('The outcome is unknown, so this may have taken effect. It is safe to try again. '
      + `Cause: ${error.message}`, { cause: 'unknown' })))
  session.freshUntil = performance.now() + FRESH_MS
  if (result instanceof Error) throw result
  return /** @type {Results[M]} */ (result)
}

/** Reads a list until it has `least` rows. The node examines a bounded number of records for a
 * page, so many pages can be empty. A scan that gives up returns fewer rows, and a cursor.
 * @template {List} M @template Row @param {M} method @param {object} params
 * @param {(page: Results[M]) => Row[] | Promise<Row[]>} rowsOf @param {AbortSignal} signal */
export async function scan(method, params, rowsOf, signal, least = 1) {
  const end = performance.now() + SCAN_MS_MAX
  let page = await read(method, params)
  const [{ seq }, rows] = [page, /** @type {Row[]} */ ([])]
  for (let pages = 1; ; pages++) {
    const { cursor } = page
    rows.push(...await rowsOf(page))
    if (rows.length >= least || cursor === null || signal.aborted || performance.now() > end
      || (!session.full && pages === SCAN_PAGES_RESTRICTED_MAX)) return { rows, cursor, seq }
    page = await read(method, { ...params, cursor })
  }
}

/** Opens a WebSocket, logs in if there is a key, and subscribes if there is a `subscription`.
 * @param {object} [subscription] */
export function connect(subscription) {
  const socket = new WebSocket(`${location.origin.replace('http', 'ws')}/v1`)
  const send = (/** @type {string} */ method, /** @type {object} */ params) =>
    socket.send(JSON.stringify({ jsonrpc: '2.0', id: method, method, params }))
  socket.onopen = () => {
    if (session.key) send('session.login', { key: session.key })
    if (subscription) send('event.subscribe', subscription)
  }
  return socket
}

/** The user of the key. Without a key, a client has an administrator's permissions. The result is
 * null if a proxy does not forward WebSockets. @returns {Promise<Identity | null>} */
export const identify = () => new Promise((resolve) => {
  if (!session.key) return resolve({ role: 'admin' })
  const socket = connect()
  socket.onmessage = ({ data }) => {
    resolve(JSON.parse(data).result ?? null)
    socket.close()
  }
  socket.onclose = () => resolve(null)
  setTimeout(resolve, LOGIN_MS_MAX, null)
})
