// Lists of payments.
import { decisions } from './actions.js'
import { codeOf, read } from './api.js'
import { effectiveLine, loadBooks } from './books.js'
import { badge, link, make, paged } from './dom.js'
import { capital, learnScales, moment, money, reason } from './format.js'
import { holdEnd, isPartlyCaptured, movingLegs, passesThrough, stillHeld, total } from './legs.js'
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
  : badge(onlyExtends(one) ? 'extended' : isPartlyCaptured(one) ? 'partly captured' : one.status,
    one.status)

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

/** The amount of a payment. The legs of a sweep that was refused at once hold only ceilings, and a
 * refused request for all that is left has no amount. @param {Payment} payment */
export function amountOf(payment) {
  const { legs, status, original, pending_seq: waited, total: exact } = payment
  if (onlyExtends(payment)) return ''
  if (exact) return money(exact, legs[0])
  if (status !== 'refused' || waited) return total(legs)
  if (payment.kind === 'release' || (original && legs.every((leg) => leg.amount === '0'))) {
    return payment.kind === 'raise' ? '' : 'All that was left'
  }
  return (legs.some((leg) => leg.asked) ? 'up to ' : '') + total(legs)
}

/** The amount, with a remark where it could be taken for something else. @param {Payment} one */
const amountCell = (one) => make('span', '', amountOf(one), passesThrough(one.legs)
  && make('small', '', `net of ${one.legs.length} legs`), one.kind === 'hold'
  && one.legs.some((leg) => leg.captured ?? leg.raised ?? leg.lowered)
  && make('small', '', 'originally held'))

/** The first payer and payee, or those of the leg that was refused. @param {Payment} payment */
function parties({ legs, error }) {
  const [, atFault] = /^(?:legs|amounts)\[(\d+)/.exec(error?.data.param ?? '') ?? []
  const leg = atFault ? legs[Number(atFault)] : movingLegs(legs)[0]
  return /** @type {const} */ (['debit', 'credit']).map((side) => {
    const others = new Set([leg, ...movingLegs(legs)].map((one) => one?.[side])).size - 1
    return leg?.[side] && make('span', '', link('account', leg[side]),
      others > 0 && make('span', 'soft', `\u00a0+${others}`))
  })
}

export const paymentRow = (/** @type {Payment} */ one) => [paymentName(one), statusOf(one),
  ...parties(one), amountCell(one), moment(one.time)]

/** Follows `original` as far as the user can see: from a refund to its capture, and to the hold.
 * @param {string} id @returns {Promise<Payment[]>} this payment, and then its originals */
export async function chainOf(id) {
  const chain = []
  for (let next = /** @type {string | undefined} */ (id); next;) {
    /** @type {Payment | null} */
    const one = await read('payment.get', { id: next })
      .catch((error) => codeOf(error) === 'not_found' ? null : Promise.reject(error))
    if (one) chain.push(one)
    next = one?.status === 'refused' ? undefined : one?.original
  }
  return chain
}

/** Refusals that `complete` has seen. @type {WeakSet<Payment>} */
const completed = new WeakSet()

/** Loads the scales, and adds what the node omits from a refusal: the reference of its order, and
 * what became of a hold that had ended. @param {Payment[]} payments */
export async function complete(payments) {
  const refused = payments.filter((one) => one.error && !completed.has(one))
  await learnScales(payments)
  await Promise.all([...new Set(refused.flatMap((one) => one.original ?? []))].map(async (id) => {
    const chain = await chainOf(id).catch(() => []) // the refusal is still worth showing
    await learnScales(chain)
    for (const one of refused.filter(({ original }) => original === id)) {
      one.original_reference ??= chain.findLast(({ reference }) => reference)?.reference
      if (one.error?.data.code === 'hold_ended' && chain[0]) one.hold_end = holdEnd(chain[0])
      completed.add(one)
    }
  }))
}

/** @param {Payment[]} payments @param {(payment: Payment) => Child[]} row */
export async function paymentRows(payments, row = paymentRow) {
  await complete(payments)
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

/** The params of `event.list` for refusals. No index has their references or their originals. */
export const REFUSALS = { types: ['payment.refused'], order: 'newest' }

/** @param {AbortSignal} signal @param {object} [filter]
 * @param {(refusal: Payment) => unknown} isWanted */
export const refusals = (signal, filter, isWanted = () => true,
  empty = 'No payments were refused.') => paged('event.list', { ...REFUSALS, ...filter }, signal, {
  heads: 'Payment|From|To|=Requested|Reason|>Time (UTC)', empty,
  rows: (page) => paymentRows(page.events.filter(isWanted), (one) => [paymentName(one),
    ...parties(one), amountCell(one), make('span', 'wrap', reason(one)), moment(one.time)]) })
