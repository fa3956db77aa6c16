// What the payment methods add to the protocol, so that omissions and successes are safe.
import { Pending, Refused } from './errors.js'
import { NULL_EFFECTS } from './generated/tables.js'
import type { PaymentBatchResult, PaymentCreateResult, PaymentStatus } from './generated/types.js'
import { isObject } from './json.js'
import type { Fields } from './json.js'

interface Warner { warn(message: string): void }

const ENDED: unknown[] = ['captured', 'released', 'expired']

function objects(value: unknown): Fields[] {
  return Array.isArray(value) ? value.filter(isObject) : []
}

/** A field that is null or undefined, unlike an omitted one, probably went missing. */
export function checkNulls(method: string, fields: Fields, warner: Warner): void {
  const check = (one: Fields, name: string, effect = ''): void => {
    if (name in one && (one[name] ?? null) === null) {
      warner.warn(`${name} is null or undefined in ${method}, so ${effect}; ` +
        'use a value, or omit the field')
    }
  }
  const isBatch = method === 'payment.batch'
  const effects = NULL_EFFECTS[isBatch ? 'payment.create' : method] ?? {}
  for (const one of isBatch ? objects(fields.items) : [fields]) {
    const legs = objects(one.legs)
    for (const name in effects) {
      if (name !== 'total' || one.up_to || legs.some((leg) => leg.up_to)) {
        check(one, name, effects[name])
      }
    }
    for (const leg of legs) check(leg, 'up_to', effects.up_to)
    for (const condition of objects(one.conditions)) {
      for (const name of ['min', 'max', 'entries']) {
        check(condition, name, 'a condition does not test it')
      }
    }
  }
  if (isBatch) checkItems(fields, warner)
}

export function checkFields(name: string, fields: Fields, warner: Warner): void {
  checkNulls('payment.create', fields, warner)
  if ((fields.amount ?? fields.amounts ?? null) !== null) return
  if (name === 'refundAmount' || name === 'captureAmount') {
    const verb = name.replace('Amount', '')
    throw new TypeError(`${name} needs an amount; to ${verb} everything, use ${verb}All`)
  }
  if (name === 'lower') {
    throw new TypeError('lower needs an amount; to free everything, use release')
  }
  if (name === 'refund' || name === 'capture') {
    warner.warn(`${name} without an amount ${name}s everything; use ${name}Amount or ${name}All`)
  }
}

/** Warns about an omitted field whose default moves more money or gives more rights. */
export function checkDefaults(method: string, fields: Fields, warner: Warner): void {
  const has = (...names: string[]): boolean => names.some((name) => (fields[name] ?? null) !== null)
  if (method === 'payment.create' && has('refund', 'capture') && !has('amount', 'amounts')) {
    warner.warn('payment.create without amount moves all that is left; use ' +
      'an amount, refundAll or captureAll')
  }
  if (method === 'user.create' && !has('role')) {
    warner.warn('user.create without role lets the user pay; use an explicit role')
  }
  if (method === 'mandate.create' && !has('max')) {
    warner.warn('mandate.create without max has no limit; use max and per')
  }
  if ((method === 'mandate.create' || method === 'rule.create') && has('max') && !has('per')) {
    warner.warn(`${method} without per limits each payment, not their sum; use an explicit per`)
  }
  if (method === 'mandate.create' && !has('credit')) {
    warner.warn('mandate.create without credit allows any payee; use credit, or * for any')
  }
  if (Array.isArray(fields.approvers) && fields.approvers.length > 1 && !has('need')) {
    warner.warn('rule.create without need requires only one approval; use an explicit need')
  }
}

function checkItems({ items }: Fields, warner: Warner): void {
  for (const item of objects(items)) {
    if ((item.refund ?? item.capture) &&
      ('amount' in item || 'amounts' in item) && (item.amount ?? item.amounts ?? null) === null) {
      warner.warn('an item whose amount is null or undefined refunds or captures everything; ' +
        'use a bigint, or omit the field')
    }
  }
}

export function checkResult(name: string, result: PaymentCreateResult, warner: Warner): void {
  const { status } = result
  if (name.startsWith('reserve') && status === 'pending') throw new Pending(result)
  if (name === 'reserve') requireHeld(result, status)
  if (name === 'hold' && status !== 'held') {
    warner.warn(`hold returned a hold that is ${status}, so nothing is reserved; use reserve`)
  }
}

export function requireHeld({ id }: PaymentCreateResult, status: PaymentStatus): void {
  if (status === 'held') return
  const code = 'hold_ended'
  throw new Refused(`the hold is already ${status}, so nothing is reserved`,
    { code, id, data: { code, retryable: false, recorded: true, status } })
}

/** Compact results would not show a hold that has ended. */
export function withStatuses(batch: object): object {
  const holds = isObject(batch) && batch.results === 'refused' &&
    objects(batch.items).some((item) => item.hold_seconds)
  return holds ? { ...batch, results: 'all' } : batch
}

/** Adds the members that a node sends only in place of `results`. */
export function tally(batch: PaymentBatchResult, warner: Warner): PaymentBatchResult {
  if (!batch.results) return batch
  batch.refused = []
  batch.posted = batch.replayed = 0
  for (const [index, { result, error }] of batch.results.entries()) {
    if (error) {
      batch.refused.push({ index, error })
    } else if (result?.status === 'pending') {
      (batch.pending ??= []).push(index)
    } else {
      batch.posted++
      if (result?.replayed) batch.replayed++
      if (result?.kind === 'hold' && ENDED.includes(result.status)) {
        (batch.ended ??= []).push(index)
        warner.warn('a batch resent a hold that has ended, so it reserves nothing; ' +
          "use the result's ended to find it")
      }
    }
  }
  return batch
}
