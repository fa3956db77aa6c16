// Queues in front of the retry loop: a plain one, and one that coalesces payments into batches.
import type { Call } from './call.js'
import { Flight } from './flight.js'
import type { Route } from './flight.js'
import { isObject } from './json.js'
import { ACCESS_CLASS, Failure, isGeneralDelay, isReply } from './transport.js'
import type { Reply, RpcError } from './transport.js'

const PAYMENT_REQUESTS_MAX = 4
const BATCH_ITEMS_MAX = 1_000
const BATCH_BYTES_MAX = 512 << 10
const BATCH_LEGS_MAX = 4_096 // keeps replies below 4 MiB, above which the node omits balances
const RATE_RETRY_MS = 100 // as in the node's own `overloaded`

export class Lane {
  queue = new Set<Call>()
  /** The number of its latest wake-up among those of all lanes. */
  wake = 0
  private scheduled = false

  constructor(protected readonly route: Route, private free: number) {}

  add(call: Call): void {
    this.schedule()
    if (!this.route.holds(this, call, false)) this.queue.add(call)
  }

  /** Starts flights for the queue. With `extra`, the first one needs no slot. */
  dispatch(extra: boolean): void {
    if (extra) void this.take()?.run().finally(() => this.schedule())
    for (let flight; this.free > 0 && (flight = this.take());) {
      this.free-- // a flight keeps its slot through its retries
      void flight.run().finally(() => {
        this.free++
        this.schedule()
      })
    }
  }

  protected take(): Flight | undefined {
    for (const call of this.queue) {
      this.queue.delete(call)
      return new Flight(this.route, [call])
    }
    return undefined
  }

  private schedule(): void {
    if (this.scheduled) return
    this.scheduled = true
    this.wake = ++this.route.wakes
    // Not queueMicrotask, which the fake timers of test frameworks replace.
    void Promise.resolve().then(() => {
      this.scheduled = false
      const [first] = this.queue
      if (!first || !this.route.holds(this, first, true)) this.dispatch(false)
    })
  }
}

export class PaymentLane extends Lane {
  itemLimit = BATCH_ITEMS_MAX
  /** Halves of rejected batches. Each is sent by itself, before the queue. */
  readonly halves: Call[][] = []

  constructor(route: Route) {
    super(route, PAYMENT_REQUESTS_MAX)
  }

  protected override take(): Flight | undefined {
    const calls = this.halves.pop() ?? this.fill()
    return calls.length > 0 ? new Batch(this.route, calls, this) : undefined
  }

  private fill(): Call[] {
    const calls: Call[] = []
    let bytes = 0
    let legs = 0
    for (const call of this.queue) {
      bytes += call.bytes + 1
      legs += call.legs
      const full = bytes > BATCH_BYTES_MAX || legs > BATCH_LEGS_MAX
      if (calls.length >= this.itemLimit || (full && calls.length > 0)) break
      this.queue.delete(call)
      calls.push(call)
    }
    return calls
  }
}

function appliesToEveryItem(error: RpcError): boolean {
  const { code, data } = error
  return data.recorded !== false || code === ACCESS_CLASS || isGeneralDelay(error)
}

/** What a lone payment gets from the rate limit that rejected this batch. */
function rateErrorAlone({ code, message }: RpcError): RpcError {
  return { code, message: message.replace(/^items: /, ''),
    data: { code: 'overloaded', retryable: true, recorded: false, retry_after_ms: RATE_RETRY_MS } }
}

/** Rewrites the error of an item to what a lone payment would have got. */
function removePrefix(error: RpcError, index: number): void {
  const prefix = `items[${index}].`
  const strip = (text: string): string => text.startsWith(prefix) ? text.slice(prefix.length) : text
  error.message = strip(error.message)
  if (error.data.param) error.data.param = strip(error.data.param)
}

class Batch extends Flight {
  constructor(route: Route, calls: Call[], private readonly lane: PaymentLane) {
    super(route, calls)
  }

  protected override request(): [string, string] {
    if (this.calls.length === 1) return super.request()
    const items = this.calls.map((call) => call.params).join(',')
    return ['payment.batch', `{"mode":"independent","results":"all","items":[${items}]}`]
  }

  protected override judge(reply: Reply): Failure | undefined {
    const { calls, lane } = this
    const { result, error } = reply
    if (!error) {
      lane.itemLimit = Math.min(lane.itemLimit + (lane.itemLimit >> 3) + 1, BATCH_ITEMS_MAX)
    }
    if (calls.length === 1) return super.judge(reply)
    if (!error) {
      const items = isObject(result) ? result.results : undefined
      if (!Array.isArray(items) || items.length !== calls.length || !items.every(isReply)) {
        return new Failure('the reply to a batch does not match its items')
      }
      items.forEach((item, index) => {
        if (item.error) removePrefix(item.error, index)
        this.deliver(calls[index], item)
      })
    } else if (error.data.param === 'items' &&
      /^(overloaded|too_many_items)$/.test(error.data.code)) {
      lane.itemLimit = calls.length >> 1 // the user's rate limit
      this.route.noteDelay(calls[0], rateErrorAlone(error))
      lane.queue = new Set([...this.handBack(), ...lane.queue])
    } else if (appliesToEveryItem(error)) {
      for (const call of calls) this.deliver(call, { error: { ...error, data: { ...error.data } } })
    } else {
      // Some item made the whole request invalid. Halving finds it, so only its caller fails.
      const first = this.handBack()
      const second = first.splice(first.length >> 1)
      lane.halves.push(...[second, first].filter((half) => half.length > 0))
    }
    return undefined
  }

  /** Removes the open calls from this flight, which then ends. */
  private handBack(): Call[] {
    const open = this.calls.filter((call) => !call.done)
    for (const call of open) call.flight = undefined
    this.calls = []
    return open
  }
}
