// The retry loop. A flight carries one call, or several coalesced payments, until all have ended.
import type { Call } from './call.js'
import { decode, isObject } from './json.js'
import type { Settings } from './options.js'
import { Steering, withFloor } from './steering.js'
import type { Dial } from './survey.js'
import { ACCESS_CLASS, Failure, isGeneralDelay, isReply, toFailure } from './transport.js'
import type { Attempt, Reply, RpcError, Transport } from './transport.js'

const ATTEMPT_MS = 2_000
const ATTEMPT_MS_MAX = 64_000
const POLL_MS = 10_000
const BACKOFF_MS = 50
const BACKOFF_MS_MAX = 1_000
const GENERATION_MS_MIN = 250 // so that a stream of errors causes few handshakes
const WARNINGS_MAX = 100 // different ones in the life of a client
/** How a node that expects TLS answers a request without it. */
const HANG_UP = /^ {2}(http|ws):.*(closed|reset|hang up)/im

/** The nodes of a client, and the one that is in use. */
export class Route extends Steering {
  generation = 0
  private renewableAt = 0
  /** The nodes that have ever replied. */
  readonly answered = new Set<string>()
  /** For each method, the latest error that delayed all its calls, and when it came. */
  readonly delays = new Map<string, { at: number, error: RpcError }>()
  private readonly warned = new Set<string>()
  /** The latest failure of each node that has not served a request since. */
  readonly failures = new Map<string, Failure>()

  constructor(settings: Settings, dial: Dial | undefined,
    readonly transport: (url: string) => Transport) {
    super(settings, dial)
  }

  get url(): string {
    return this.settings.nodes[this.here]
  }

  moveOn({ generation }: Attempt, turn: number): void {
    // Behind a load balancer, only a new connection can reach another node.
    if (this.generation === generation && performance.now() >= this.renewableAt) {
      this.generation++
      this.renewableAt = performance.now() + GENERATION_MS_MIN
    }
    if (this.turn === turn) this.failOver()
  }

  noteDelay(call: Call, error: RpcError): void {
    this.delays.set(call.method, { at: performance.now(), error })
  }

  warn(message: string): void {
    if (this.warned.has(message) || this.warned.size >= WARNINGS_MAX) return
    this.warned.add(message)
    console.warn(`payledger: ${message}`)
  }

  giveUp(call: Call, reason: string): void {
    const failures = [...this.failures]
    const list = failures.map(([url, failure]) => `\n  ${url}: ${failure.message}`).join('')
    const hint = this.answered.size === 0 && HANG_UP.test(list)
      ? '\n  If the nodes use TLS, use https or wss, and set ca for a private CA.' : ''
    call.giveUp(reason + list + hint, failures.at(-1)?.[1])
  }

  expire(call: Call): void {
    const queued = call.flight ? '' : ' (it was queued behind other calls)'
    call.flight?.leave(call, true)
    // A call that got no reply of its own was held up by what the calls before it got.
    const delay = this.delays.get(call.method)
    if (delay && delay.at >= call.deadline - call.timeoutMs) {
      call.last ??= { ...delay.error, data: { ...delay.error.data } }
    }
    this.giveUp(call, `no final answer within ${call.timeoutMs} ms${queued}`)
  }
}

/** The errors of the items in the result of an explicit batch. */
function itemErrors(result: unknown): RpcError[] {
  const items = isObject(result) ? result.results ?? result.refused : undefined
  return Array.isArray(items) ? items.filter(isReply).flatMap((item) => item.error ?? []) : []
}

export class Flight {
  private attempt: Attempt | undefined
  private interrupt: (timedOut: boolean) => void = () => undefined
  private attemptMs = ATTEMPT_MS

  constructor(protected readonly route: Route, protected calls: Call[]) {
    for (const call of calls) call.flight = this
  }

  /** A call stops waiting. The request goes on as long as another call waits for it. */
  leave(call: Call, timedOut: boolean): void {
    let shared = false
    for (let index = this.calls.length; index-- > 0 && !shared;) {
      shared = this.calls[index] !== call && !this.calls[index].done
    }
    if (!shared) this.interrupt(timedOut)
    if (this.attempt && (shared || this.attempt.sent)) call.suspect()
  }

  async run(): Promise<void> {
    const { route } = this
    const nodes = route.settings.nodes.length
    const hopeless = new Set<string>()
    for (let number = 1, lost = 0, waits = 0; this.prune(); number++) {
      const { turn, url, generation } = route
      const [method, params] = this.request()
      const floor = route.floorOf(this.calls[0])
      const id = ++route.requests
      const body = `{"jsonrpc":"2.0","id":${id},"method":${JSON.stringify(method)},` +
        `"params":${floor ? withFloor(params, floor) : params}}`
      const attempt: Attempt = { url, generation, id, body, poll: this.calls[0].poll, sent: false }
      if (!attempt.poll) route.count(1)
      const outcome = await this.exchange(attempt, turn)
      this.attempt = undefined
      if (outcome && !(outcome instanceof Failure)) {
        route.observe(turn, floor, this.calls[0], outcome)
      }
      if (!attempt.poll) route.count(-1)
      if (outcome === undefined) return
      let failure: Failure | undefined
      try {
        failure = outcome instanceof Failure ? outcome : this.judge(outcome)
      } catch (cause) {
        failure = new Failure('the reply is malformed', false, cause)
      }
      let waitMs = 0
      if (failure) {
        this.blame(attempt, turn, failure)
        route.delays.clear()
        for (const call of this.calls) {
          if (attempt.sent) call.suspect()
          call.last = undefined
        }
        // A proxy that has worked may answer anything while no node is ready.
        if (failure.permanent && !route.answered.has(url)) hopeless.add(url)
        else hopeless.delete(url)
        if (++lost % nodes === 0) waitMs = BACKOFF_MS
      } else {
        route.answered.add(url)
        route.failures.delete(url)
        hopeless.delete(url)
        lost = 0
        for (const { last } of this.calls) {
          if (!last) continue
          failure = new Failure(`${last.message} (${last.data.code})`)
          route.failures.set(url, failure)
          if (isGeneralDelay(last)) route.noteDelay(this.calls[0], last)
          if (last.data.code !== 'overloaded') route.moveOn(attempt, turn)
          else route.overloaded()
        }
        for (const { last, done } of this.calls) {
          if (!done) waitMs = Math.max(waitMs, last?.data.retry_after_ms ?? 0, BACKOFF_MS)
        }
      }
      if (!failure || !this.prune()) return
      if (this.calls[0].unrepeatable && this.calls[0].doubt) {
        route.giveUp(this.calls[0], 'no final answer, and a retry could undo a later change')
        return
      }
      if (hopeless.size === nodes || this.calls[0].once) {
        for (const call of this.calls) route.giveUp(call, 'no node accepts the request')
        return
      }
      if (waitMs > 0) {
        const backoffMs = Math.min(BACKOFF_MS * 2 ** waits++, BACKOFF_MS_MAX)
        waitMs = Math.max(waitMs, backoffMs) * (1 + Math.random() / 2)
      }
      const info = { method, node: url, attempt: number, reason: failure.message, waitMs }
      await this.pause(waitMs, () => route.settings.onRetry?.(info))
    }
  }

  protected request(): [method: string, params: string] {
    return [this.calls[0].method, this.calls[0].params]
  }

  /** Gives a reply to the calls. Returns a failure if the reply cannot be used. */
  protected judge(reply: Reply): Failure | undefined {
    const [call] = this.calls
    const errors = call.method === 'payment.batch' ? itemErrors(reply.result) : []
    // An item that lacks permission now may have been posted by the attempt that was lost.
    const open = errors.find((error) => error.data.retryable) ??
      errors.find((error) => call.doubt && error.code === ACCESS_CLASS)
    if (open) call.suspect() // the other items may have been executed
    this.deliver(call, open ? { error: open } : reply)
    return undefined
  }

  protected deliver(call: Call, { result, error }: Reply): void {
    call.last = undefined
    if (call.warns && isObject(result) && result.provisional === true) {
      this.route.warn(`${call.method}: ${String(result.warning)}`)
    }
    if (error) call.refuse(decode(error) as RpcError)
    else call.end(false, call.method === 'rpc.discover' ? result : decode(result))
  }

  /** Drops the calls that have ended. Returns whether any remain. */
  private prune(): boolean {
    const now = performance.now()
    for (const call of this.calls) if (!call.done && call.deadline <= now) this.route.expire(call)
    this.calls = this.calls.filter((call) => !call.done)
    return this.calls.length > 0
  }

  private blame(attempt: Attempt, turn: number, failure: Failure): void {
    this.route.failures.set(attempt.url, failure)
    this.route.moveOn(attempt, turn)
  }

  /** Makes one attempt. Resolves to undefined if every caller left first. */
  private exchange(attempt: Attempt, turn: number): Promise<Reply | Failure | undefined> {
    this.attempt = attempt
    return new Promise((resolve) => {
      const finish = (outcome?: Reply | Failure): void => {
        clearTimeout(timer)
        resolve(outcome)
      }
      const limitMs = Math.max(this.attemptMs, attempt.poll ? POLL_MS : 0)
      const silence = (): string => attempt.sent ? 'no reply' : 'no connection'
      const timeOut = (waitedMs: number): void => {
        this.attemptMs = Math.min(2 * this.attemptMs, ATTEMPT_MS_MAX)
        attempt.abandon?.(true)
        finish(new Failure(`${silence()} within ${waitedMs} ms`))
      }
      let timer = setTimeout(() => {
        if (!this.calls[0].unrepeatable || !attempt.sent) timeOut(limitMs)
        // No other attempt can follow, so this one gets more time.
        else timer = setTimeout(timeOut, ATTEMPT_MS_MAX, limitMs + ATTEMPT_MS_MAX)
      }, limitMs)
      this.interrupt = (timedOut) => {
        if (this.attempt !== attempt) return
        // Without this, a client whose deadlines are short would never leave a stalled node.
        if (timedOut) this.blame(attempt, turn, new Failure(`${silence()} before the deadline`))
        attempt.abandon?.(timedOut)
        finish()
      }
      this.route.transport(attempt.url).send(attempt)
        .then(finish, (error: unknown) => finish(toFailure(error)))
    })
  }

  private pause(waitMs: number, notify: () => unknown): Promise<void> {
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, waitMs)
      this.interrupt = () => {
        clearTimeout(timer)
        resolve()
      }
      new Promise((done) => done(notify())).catch(() => undefined) // a hook cannot fail a payment
    })
  }
}
