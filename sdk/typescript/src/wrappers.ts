// What the payment methods add to the protocol, so that a success means what it says.
import { objects } from './checks.js'
import { Pending, Refused } from './errors.js'
import type {
  PaymentBatchResult, PaymentCreateResult, PaymentStatus, RpcError,
} from './generated/types.js'
import { isObject } from './json.js'

interface Warner { warn(message: string): void }

const ENDED: unknown[] = ['captured', 'released', 'expired']
const REFUSED_CLASS = -32010 // the JSON-RPC code of a refused payment

export function checkResult(name: string, result: PaymentCreateResult): void {
  const { status } = result
  if (name.startsWith('reserve') && status === 'pending') throw new Pending(result)
  if (name === 'reserve') requireHeld(result, status)
}

function holdEnded(status: PaymentStatus): RpcError {
  return { code: REFUSED_CLASS, message: `the hold is already ${status}, so nothing is reserved`,
    data: { code: 'hold_ended', retryable: false, recorded: true, status } }
}

export function requireHeld({ id }: PaymentCreateResult, status: PaymentStatus): void {
  if (status === 'held') return
  const { message, data } = holdEnded(status)
  throw new Refused(message, { code: data.code, id, data })
}

/** Compact results would not show a hold that has ended. */
export function withStatuses(batch: object): object {
  const holds = isObject(batch) && batch.results === 'refused' &&
    objects(batch.items).some((item) => item.hold_seconds)
  return holds ? { ...batch, results: 'all' } : batch
}

/** Adds the members that a node sends only in place of `results`. */
export function tally(batch: PaymentBatchResult, atomic: boolean, warner: Warner):
PaymentBatchResult {
  if (!batch.results) return batch
  batch.refused = []
  batch.posted = batch.replayed = 0
  for (const [index, item] of batch.results.entries()) {
    const { result } = item
    let { error } = item
    if (result?.kind === 'hold' && ENDED.includes(result.status)) {
      (batch.ended ??= []).push(index)
      // A refusal would say that the other items of an atomic batch were not paid.
      if (atomic) warner.warn('an atomic batch resent a hold that has ended; check `ended`')
      else error = holdEnded(result.status)
    }
    if (error) {
      batch.refused.push({ index, error })
    } else if (result?.status === 'pending') {
      (batch.pending ??= []).push(index)
    } else {
      batch.posted++
      if (result?.replayed) batch.replayed++
    }
  }
  return batch
}
