// One call of the application: its deadline, its doubt, and how it ends.
import { checked } from './checks.js'
import { OutcomeUnknown, Refused, Unavailable } from './errors.js'
import type { Code, LedgerError } from './errors.js'
import { READS, UPDATES } from './generated/tables.js'
import { UUID } from './ids.js'
import { byteLength } from './json.js'
import type { Fields } from './json.js'
import type { RpcError } from './transport.js'

const PARAMS_BYTES_MAX = (4 << 20) - 256 // the node's message limit, less the envelope
const FOLLOW_UP_LEGS = 64 // the most legs that the ledger can fill in
const FILLED_IN = ['refund', 'capture', 'release', 'raise', 'lower', 'use_expiring']
const ABOUT_A_PAYMENT = /^payment\.(create|get|approve|reject)$/

export class Call {
  readonly params: string
  readonly bytes: number
  readonly legs: number
  readonly id: string | undefined
  readonly write: boolean
  /** A second execution could undo what another caller has changed since the first. */
  readonly unrepeatable: boolean
  readonly poll: boolean
  /** Whether a provisional result gets a warning. */
  readonly warns: boolean
  readonly deadline: number
  /** Fail after the first attempt. */
  once = false
  done = false
  /** An attempt of this write may have been executed. This is never reset. */
  doubt = false
  /** The retryable error that the latest attempt got, if any. */
  last: RpcError | undefined
  /** The flight that carries the call, if it has left the queue. */
  flight: { leave(call: Call, timedOut: boolean): void } | undefined
  settle: (failed: boolean, value: unknown) => void = () => undefined

  /** `given` has the encoded parameters. They are serialised here, once for all attempts. */
  constructor(readonly method: string, given: Fields, readonly timeoutMs: number) {
    const fields = checked(method, given)
    const { id, legs } = fields
    if (method === 'payment.create' && !(typeof id === 'string' && UUID.test(id))) {
      throw new (typeof id === 'string' ? RangeError : TypeError)(
        'id must be a UUID: create one with newId() and store it before paying')
    }
    this.warns = fields.final !== false
    this.params = JSON.stringify(fields)
    this.bytes = byteLength(this.params)
    if (this.bytes > PARAMS_BYTES_MAX) {
      throw new RangeError(`${method} has ${this.bytes} bytes of parameters; the limit is 4 MiB`)
    }
    this.legs = FILLED_IN.some((name) => fields[name]) ? FOLLOW_UP_LEGS
      : Array.isArray(legs) ? legs.length : 1
    this.id = typeof id === 'string' && ABOUT_A_PAYMENT.test(method) ? id : undefined
    this.write = !READS.has(method)
    this.unrepeatable = UPDATES.has(method) && (fields.if_seq ?? null) === null
    this.poll = method === 'event.list' && fields.wait === true
    this.deadline = performance.now() + timeoutMs
  }

  suspect(): void {
    if (this.write) this.doubt = true
  }

  end(failed: boolean, value: unknown): void {
    if (this.done) return
    this.done = true
    this.settle(failed, value)
  }

  /** Handles an error reply. The call stays open if it is to be sent again. */
  refuse(error: RpcError): void {
    const { data } = error
    const message = data.code === 'login_required'
      ? 'an API key is required: set PAYLEDGER_KEY, or use Client.withKey' : error.message
    if (data.recorded !== true && data.recorded !== false) this.suspect()
    const details = { code: data.code, data, id: this.id }
    if (data.retryable) {
      this.last = error
      if ((data.retry_after_ms ?? 0) > this.deadline - performance.now()) {
        this.fail(new Unavailable(`${message} (${data.code}); the node asks for a wait of ` +
          `${data.retry_after_ms} ms, which exceeds the deadline`, details))
      }
    } else if (data.recorded === true || data.code === 'idempotency_mismatch') {
      this.end(true, new Refused(message, details))
    } else {
      this.fail(new Refused(message, details))
    }
  }

  /** Ends the call without a final answer. */
  giveUp(reason: string, cause?: unknown, code?: Code): void {
    const data = code ? undefined : this.last?.data
    this.fail(new Unavailable(`${this.method} failed: ${reason}`,
      { code: code ?? data?.code ?? 'unreachable', data, id: this.id, cause }))
  }

  abort(reason: unknown): void {
    this.flight?.leave(this, false)
    this.end(true, this.doubt ? this.unknown('the call was aborted', 'aborted', reason) : reason)
  }

  /** Ends the call with an error that says nothing about its earlier attempts. */
  private fail(error: LedgerError): void {
    this.end(true, this.doubt ? this.unknown(error.message, error.code, error) : error)
  }

  private unknown(reason: string, code: Code, cause: unknown): OutcomeUnknown {
    return outcomeUnknown(this, reason, code, cause)
  }
}

export function outcomeUnknown(call: Pick<Call, 'method' | 'id' | 'unrepeatable'>, reason: string,
  code: Code, cause: unknown): OutcomeUnknown {
  const { method, id } = call
  const subject = id ? `${method} ${id}` : method
  const advice = call.unrepeatable
    ? 'read the current state before you send it again, or pass if_seq to an update'
    : 'send it again unchanged, never with a new id'
  return new OutcomeUnknown(`the outcome of ${subject} is unknown; ${advice}. Cause: ${reason}`,
    { code, data: { recorded: null }, id, cause })
}
