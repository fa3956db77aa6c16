// Lists of payments.
import { decisions } from './actions.js'
import { effectiveLine, loadBooks } from './books.js'
import { badge, link, make, paged } from './dom.js'
import { capital, learnScales, moment, money, reason, total } from './format.js'
/** @import { Child, Payment } from './types.js' */

export const PAYMENT_HEADS = 'Payment|Status|From|To|=Amount|>Time (UTC)'
export const LATEST_OWNER = 'Only the latest payment with each reference is listed. To find a '
  + 'released or expired hold whose reference was used again, look in its account.'

/** Whether it is a raise that added no money. @param {Partial<Payment>} payment */
export const onlyExtends = ({ status, legs = [] }) =>
  status === 'raised' && legs.every((leg) => leg.amount === '0')
const kindOf = (/** @type {Partial<Payment>} */ one) =>
  onlyExtends(one) ? 'extension' : one.kind === 'lower' ? 'reduction' : one.kind
export const titleOf = (/** @type {Partial<Payment>} */ one) =>
  capital(`${one.force ? 'forced ' : ''}${kindOf(one) ?? 'payment'}`)
/** What each kind does with its amount. */
export const EFFECTS = { hold: 'originally held', capture: 'captured', refund: 'refunded',
  release: 'freed', lower: 'freed', raise: 'added to the hold', expiry: 'expired' }
/** A tab that stays open during an upgrade can meet a newer kind. @param {Partial<Payment>} one */
export const isKnown = ({ kind }) => !kind || Object.hasOwn(EFFECTS, kind)
/** A refusal that is not recorded leaves the id free. @param {Payment} one */
export const statusOf = (one) => one.error?.data.recorded === false
  ? make('span', '', badge('aborted', 'warn'), make('small', '', 'may have posted since'))
  : badge(onlyExtends(one) ? 'extended' : one.status, one.status)

/** Names a payment by its reference, and a capture or refund also by its order.
 * @param {Partial<Payment> & { id: string }} one */
export function paymentName(one) {
  const [{ id, reference, original, original_reference: order }, kind] = [one, kindOf(one)]
  if (kind === 'expiry') return link('payment', id, 'Expiry of credit')
  if (!original && !one.force && isKnown(one)) return link('payment', id, reference)
  const origin = original ? [' of ', link('payment', original, order)] : []
  return make('span', '', link('payment', id, reference ?? titleOf(one)),
    ...reference ? [make('small', '', titleOf(one), ...origin)] : origin)
}

export const heldOf = (/** @type {Payment['legs'][0]} */ leg) => BigInt(leg.amount)
  + BigInt(leg.raised ?? 0) + BigInt(leg.excess ?? 0) - BigInt(leg.captured ?? 0)
  - BigInt(leg.lowered ?? 0)
export const stillHeld = (/** @type {Payment} */ { legs }) => total(legs, heldOf)

/** The amount of a payment. The legs of a sweep that was refused at once hold only ceilings, and a
 * refused request for all that is left has no amount. @param {Payment} payment */
export function amountOf(payment) {
  const { legs, status, original, pending_seq: waited, total: exact } = payment
  if (onlyExtends(payment)) return ''
  if (exact) return money(exact, legs[0])
  if (status !== 'refused' || waited) return total(legs)
  if (original && legs.every((leg) => leg.amount === '0')) {
    return payment.kind === 'raise' ? '' : 'All that was left'
  }
  return (legs.some((leg) => leg.asked) ? 'up to ' : '') + total(legs)
}

/** Money that passes through an account is in the sum twice. @param {Payment} payment */
export const passesThrough = ({ legs }) => legs.some((leg) => leg.debit && leg.amount !== '0'
  && legs.some((other) => other !== leg && other.credit === leg.debit && other.amount !== '0'))

/** The amount, with a remark where it could be taken for something else. @param {Payment} one */
const amountCell = (one) => make('span', '', amountOf(one), passesThrough(one)
  && make('small', '', `sum of ${one.legs.length} legs`), one.kind === 'hold'
  && one.legs.some((leg) => leg.captured ?? leg.raised ?? leg.lowered)
  && make('small', '', 'originally held'))

/** The first payer and payee, or those of the leg that was refused. @param {Payment} payment */
function parties({ legs, error }) {
  const leg = legs[Number(/^(?:legs|amounts)\[(\d+)/.exec(error?.data.param ?? '')?.[1] ?? 0)]
  return /** @type {const} */ (['debit', 'credit']).map((side) => {
    const others = new Set(legs.map((one) => one[side])).size - 1
    return leg?.[side] && make('span', '', link('account', leg[side]),
      others > 0 && make('span', 'soft', `\u00a0+${others}`))
  })
}

export const paymentRow = (/** @type {Payment} */ one) => [paymentName(one), statusOf(one),
  ...parties(one), amountCell(one), moment(one.time)]

/** @param {Payment[]} payments @param {(payment: Payment) => Child[]} row */
export async function paymentRows(payments, row = paymentRow) {
  await learnScales(payments)
  return payments.map(row)
}

export const approvalsOf = (/** @type {Payment} */ { approvals = [] }) => approvals.map((one) =>
  `${one.rule}: ${one.by.length} of ${one.need}${one.by.length ? ` (${one.by.join(', ')})` : ''}`)
  .join(', ')

/** @param {AbortSignal} signal @param {string} [party] */
export const holds = (signal, party) => paged('payment.list', { status: 'held', party }, signal, {
  heads: 'Hold|From|To|=Still held|>Created (UTC)|>Expires (UTC)', empty: 'No holds are open.',
  rows: (page) => paymentRows(page.payments, (one) => [paymentName(one), ...parties(one),
    stillHeld(one), moment(one.time), moment(one.ends_at)]) })

/** @param {AbortSignal} signal @param {string} [party] */
export const pending = (signal, party) => paged('payment.list', { status: 'pending', party },
  signal, { heads: 'Payment|From|To|=Amount|Approvals|>Decision',
    empty: 'No payments are waiting for approval.',
    rows: async ({ payments }) => {
      const buttons = payments.length > 0 ? await decisions(signal) : null
      if (payments.some((one) => one.effective_at)) await loadBooks()
      return paymentRows(payments, (one) => [make('span', '', paymentName(one), effectiveLine(one)),
        ...parties(one), amountCell(one),
        make('span', 'wrap', approvalsOf(one), make('small', '', `by ${moment(one.ends_at)} UTC`)),
        buttons?.(one)])
    } })

/** A refused payment does not own its reference, so a search for a prefix has to scan.
 * @param {AbortSignal} signal @param {object} [filter] @param {string} [reference] */
export const refusals = (signal, filter, reference) => paged('event.list', {
  types: ['payment.refused'], order: 'newest', ...filter }, signal, {
  heads: 'Payment|From|To|=Requested|Reason|>Time (UTC)',
  empty: reference ? 'No refused payment has this reference.' : 'No payments were refused.',
  rows: (page) => paymentRows(
    page.events.filter((one) => !reference
      || one.reference?.toLowerCase().startsWith(reference.toLowerCase())),
    (one) => [paymentName(one), ...parties(one), amountCell(one),
      make('span', 'wrap', reason(one)), moment(one.time)]) })
