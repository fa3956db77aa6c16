import { Call, outcomeUnknown } from './call.js'
import { checkAmount } from './checks.js'
import { LedgerError, Pending, Refused, Unavailable } from './errors.js'
import { Route } from './flight.js'
import { Api } from './generated/api.js'
import { NOT_NULL, REMOVED, WRAPPERS } from './generated/tables.js'
import type * as types from './generated/types.js'
import { encode, isObject } from './json.js'
import type { Fields } from './json.js'
import { Lane, PaymentLane } from './lanes.js'
import { Listing } from './listing.js'
import { checkCallOptions, readSettings } from './options.js'
import type { CallOptions, ClientOptions } from './options.js'
import type { Platform, Transport } from './transport.js'
import { checkResult, requireHeld, tally, withStatuses } from './wrappers.js'

const REQUESTS_MAX = 64 // in flight, not counting coalesced payments and polls
const PAGE_ROWS = 1_000
const TIMER_MS_MAX = 2 ** 31 - 1
const BOUND_TO_A_CONNECTION = ['session.login', 'event.subscribe', 'event.unsubscribe']

/** One listener for each signal, because Node.js warns about more than ten. */
const watchers = new WeakMap<AbortSignal, { calls: Set<Call>, handleEvent(): void }>()

/** Aborts the call with the signal. Returns the function that stops watching. */
function watch(signal: AbortSignal, call: Call): () => void {
  const watcher = watchers.get(signal) ?? {
    calls: new Set<Call>(),
    handleEvent: (): void => watcher.calls.forEach((one) => one.abort(signal.reason)),
  }
  watchers.set(signal, watcher)
  if (watcher.calls.add(call).size === 1) signal.addEventListener('abort', watcher.handleEvent)
  return () => {
    watcher.calls.delete(call)
    if (watcher.calls.size === 0) signal.removeEventListener('abort', watcher.handleEvent)
  }
}

/** The client, apart from the transports, which depend on the runtime. */
export class BaseClient extends Api {
  readonly #route: Route
  readonly #transports: (Transport | undefined)[]
  readonly #lanes: { plain: Lane, payments: Lane, polls: Lane }
  /** The open calls, each with whether it belongs to a `follow` loop. */
  readonly #running = new Map<Call, boolean>()
  readonly #scales = new Map<string, number>()
  #closing: Promise<void> | undefined
  #drained: (() => void) | undefined

  protected constructor(options: ClientOptions, platform: Platform) {
    super()
    const settings = readSettings(options, platform.readFile)
    const isSocket = (url: string): boolean => url.startsWith('ws')
    const http = settings.nodes.every(isSocket) ? undefined : platform.http(settings)
    const socket = settings.nodes.some(isSocket) ? platform.socket(settings) : undefined
    this.#transports = [http, socket]
    this.#route = new Route(settings, platform.dial,
      (url) => (isSocket(url) ? socket : http) as Transport)
    const plain = new Lane(this.#route, REQUESTS_MAX)
    const payments = settings.coalesce === false ? plain : new PaymentLane(this.#route)
    this.#lanes = { plain, payments, polls: new Lane(this.#route, Infinity) }
  }

  /** A client that uses this API key and no other. A missing or empty key throws. */
  static withKey<T>(this: new (options: ClientOptions) => T, key: string,
    options: Omit<ClientOptions, 'key'> = {}): T {
    if (typeof key !== 'string' || key.trim() === '') {
      throw new RangeError('the key is empty; withKey does not fall back to PAYLEDGER_KEY')
    }
    if (!isObject(options)) throw new TypeError('the options must be an object')
    return new this({ ...options, key })
  }

  /** Calls any method, including one that is newer than this library. */
  async call(method: string, params: object = {}, options?: CallOptions): Promise<unknown> {
    if (typeof method !== 'string') throw new TypeError('the method must be a string')
    if (BOUND_TO_A_CONNECTION.includes(method)) {
      throw new RangeError(`${method} cannot be called directly; use the option key or follow()`)
    }
    const result = await this.#start(method, encode(params), options)
    if (/^(mandate|rule)\.create$/.test(method) && isObject(result) && result.ended) {
      throw new Refused(`${String(result.id)} has ended, and ids cannot be reused: choose a new id`,
        { code: 'ended', data: { retryable: false, recorded: true } })
    }
    return result
  }

  /** The number of decimals of a currency. The result is cached. */
  async scale(code: string, options?: CallOptions): Promise<number> {
    const known = this.#scales.get(code)
    if (known !== undefined) return known
    for await (const page of this.currency.list({}, options).pages()) {
      for (const currency of page.currencies) this.#scales.set(currency.code, currency.scale)
      const found = this.#scales.get(code)
      if (found !== undefined) return found
    }
    throw new Refused(`the ledger has no currency ${code}`, { code: 'currency_not_found' })
  }

  /**
   * Yields each event once and in order, until the client is closed. Outages are retried for ever,
   * or for `timeoutMs` if that is given. Store the cursor in the same transaction as its effects.
   */
  follow(params: types.FollowParams, options: CallOptions = {}):
  Listing<types.Event, types.EventListResult> {
    const fields = this.#fieldsOf('follow', params)
    checkCallOptions(options)
    if ((fields.from ?? fields.cursor ?? null) === null) {
      throw new TypeError('follow needs from or cursor; from: 0 starts at the first event')
    }
    fields.limit ??= PAGE_ROWS
    const stopped = (): boolean => {
      options.signal?.throwIfAborted()
      return this.#closing !== undefined
    }
    return new Listing(() => this.#poll(fields, options), 'events', stopped)
  }

  /** Ends `follow` loops, rejects new calls, waits for running calls and closes the sockets. */
  close(): Promise<void> {
    this.#closing ??= new Promise<void>((resolve) => {
      this.#drained = resolve
      this.#route.close()
      for (const [call, following] of this.#running) if (following) call.abort(closed(call))
      if (this.#running.size === 0) resolve()
    }).then(() => this.#transports.forEach((transport) => transport?.close()))
    return this.#closing
  }

  protected async wrap(name: string, params: object, options?: CallOptions):
  Promise<types.PaymentCreateResult> {
    const fields = this.#fieldsOf(name, params)
    checkAmount(name, fields)
    const result = await this.#start('payment.create', fields, options) as types.PaymentCreateResult
    if (WRAPPERS[name].posts && result.status !== 'posted') throw new Pending(result)
    checkResult(name, result)
    if (name === 'reserveMore' && result.replayed) { // a replay says nothing about the hold
      const hold = await this.payment.get({ id: result.original }, options)
        .catch((error: unknown) => {
          throw outcomeUnknown({ method: 'payment.create', id: result.id, unrepeatable: false },
            String(error), error instanceof LedgerError ? error.code : 'aborted', error)
        })
      requireHeld(result, hold.status)
    }
    return result
  }

  protected async tallied(method: string, params: object, options?: CallOptions): Promise<unknown> {
    const atomic = isObject(params) && params.mode === 'atomic'
    const batch = await this.call(method, withStatuses(params), options)
    return tally(batch as types.PaymentBatchResult, atomic, this.#route)
  }

  protected list<Row, Page>(method: string, member: string, params: object = {},
    options: CallOptions = {}): Listing<Row, Page> {
    const fields = encode(params)
    checkCallOptions(options)
    fields.limit ??= PAGE_ROWS
    return new Listing(() => this.#pages<Page>(method, fields, options), member)
  }

  protected async finish(method: string, params: object, options: CallOptions = {}):
  Promise<unknown> {
    let last: unknown
    for await (const page of this.#pages(method, encode(params), options)) last = page
    return last
  }

  #fieldsOf(name: string, params: object): Fields {
    const fields = encode(params)
    const { required, allowed } = WRAPPERS[name]
    for (const field of Object.keys(fields)) {
      if (!allowed.includes(field) && fields[field] !== undefined) {
        const isSide = (field === 'from' || field === 'to') && allowed.includes('debit')
        const hint = isSide
          ? ". A payment's accounts are debit and credit"
          : field.startsWith('amount') || NOT_NULL['payment.create']?.includes(field)
            ? '. This field needs another method, such as reserve or refundAmount'
            : allowed.includes('metadata') ? '. Put your own data in metadata' : ''
        throw new TypeError(`${name} has no field ${field}; it takes ${allowed.join(', ')}${hint}`)
      }
    }
    // Without hold_seconds, for example, a hold would be posted as a payment.
    const missing = required.find((field) => (fields[field] ?? null) === null)
    if (missing) throw new TypeError(`${name} needs the field ${missing}`)
    return fields
  }

  async *#pages<Page>(method: string, fields: Fields, options: CallOptions):
  AsyncGenerator<Page, void, undefined> {
    for (let { cursor } = fields, last = false; !last;) {
      const page = await this.#start(method, { ...fields, cursor }, options) as Fields
      cursor = page.cursor ?? null
      last = cursor === null || (method === 'event.list' && page.end === true)
      yield page as Page
    }
  }

  async *#poll(fields: Fields, { timeoutMs, signal }: CallOptions):
  AsyncGenerator<types.EventListResult, void, undefined> {
    let { cursor } = fields
    const ask = (wait: boolean, limitMs: number, once: boolean): Promise<unknown> =>
      this.#start('event.list', { ...fields, cursor, wait }, { timeoutMs: limitMs, signal },
        { once })
    if (this.#closing) await ask(false, Infinity, true) // throws
    while (!this.#closing) {
      let page: types.EventListResult
      try {
        // A quiet ledger is no outage: the timeout starts when a poll fails, and then applies to
        // a request that does not wait.
        page = await ask(true, Infinity, timeoutMs !== undefined).catch((error: unknown) => {
          if (timeoutMs === undefined || !(error instanceof Unavailable)) throw error
          return ask(false, timeoutMs, false)
        }) as types.EventListResult
      } catch (error) {
        if (error instanceof Unavailable && error.code === 'closed') return
        throw error
      }
      cursor = page.cursor
      yield page
    }
  }

  #start(method: string, fields: Fields, options?: CallOptions, follow?: { once: boolean }):
  Promise<unknown> {
    return new Promise((resolve, reject) => {
      if (options !== undefined) checkCallOptions(options)
      const call = new Call(method, fields, options?.timeoutMs ?? this.#route.settings.timeoutMs)
      const signal = options?.signal
      if (signal?.aborted) throw signal.reason
      if (this.#closing) throw closed(call)
      const { plain, payments, polls } = this.#lanes
      const lane = method === 'payment.create' ? payments : call.poll ? polls : plain
      const unwatch = signal && watch(signal, call)
      const timer = call.timeoutMs > TIMER_MS_MAX ? undefined
        : setTimeout(() => this.#route.expire(call), call.timeoutMs)
      call.once = follow?.once ?? false
      call.settle = (failed, value) => {
        clearTimeout(timer)
        unwatch?.()
        lane.queue.delete(call)
        this.#running.delete(call)
        ;(failed ? reject : resolve)(value)
        if (this.#running.size === 0) this.#drained?.()
      }
      this.#running.set(call, follow !== undefined)
      lane.add(call)
    })
  }
}

// These are not in the types, so that a compiler reports their use too.
for (const [name, successors] of Object.entries(REMOVED)) {
  Object.defineProperty(BaseClient.prototype, name, { writable: true, configurable: true,
    value: () => { throw new TypeError(`the client has no method ${name}; use ${successors}`) } })
}

function closed({ method, id }: Call): Unavailable {
  return new Unavailable(`${method} failed: the client is closed`, { code: 'closed', id })
}
