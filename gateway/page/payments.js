// Lists of payments, and the page of one payment.
import { read } from './api.js'
import { badge, facts, heading, link, make, metadata, paged, section, table } from './dom.js'
import { capital, learnScales, moment, money, reason } from './format.js'
/** @import { Child, Payment, Route } from './types.js' */

const CAPTURES_MAX = 8 // of a hold, whose refunds are listed with it
export const PAYMENT_HEADS = 'Payment|Status|From|To|=Amount|>Time (UTC)'

/** Whether it is a raise that added no money. @param {Partial<Payment>} payment */
export const onlyExtends = ({ status, legs = [] }) =>
  status === 'raised' && legs.every((leg) => leg.amount === '0')
const kindOf = (/** @type {Partial<Payment>} */ one) => onlyExtends(one) ? 'extension' : one.kind
export const statusOf = (/** @type {Payment} */ one) =>
  badge(onlyExtends(one) ? 'extended' : one.status, one.status)

/** Names a payment by its reference, and a capture or refund also by its order.
 * @param {Partial<Payment> & { id: string }} one */
export function paymentName(one) {
  const [{ id, reference, original, original_reference: order }, kind] = [one, kindOf(one)]
  if (!original || !kind) return link('payment', id, reference)
  const origin = [' of ', link('payment', original, order)]
  return make('span', '', link('payment', id, reference ?? capital(kind)),
    ...reference ? [make('small', '', capital(kind), ...origin)] : origin)
}

/** The sum of the legs in each currency. @param {Payment['legs']} legs */
function total(legs, amountOf = (/** @type {Payment['legs'][0]} */ leg) => BigInt(leg.amount)) {
  return [...new Set(legs.map((leg) => leg.currency))].map((currency) => money(legs
    .filter((leg) => leg.currency === currency).reduce((sum, leg) => sum + amountOf(leg), 0n),
  { currency })).join(' + ')
}

const stillHeld = (/** @type {Payment} */ { legs }) =>
  total(legs, (leg) => BigInt(leg.amount) + BigInt(leg.raised ?? 0) - BigInt(leg.captured ?? 0))

/** The first payer and payee, or those of the leg that was refused. @param {Payment} payment */
function parties({ legs, error }) {
  const leg = legs[Number(/^(?:legs|amounts)\[(\d+)/.exec(error?.data.param ?? '')?.[1] ?? 0)]
  return /** @type {const} */ (['debit', 'credit']).map((side) => {
    const others = new Set(legs.map((one) => one[side])).size - 1
    return leg && make('span', '', link('account', leg[side]),
      others > 0 && make('span', 'soft', `\u00a0+${others}`))
  })
}

export const paymentRow = (/** @type {Payment} */ one) => [paymentName(one), statusOf(one),
  ...parties(one), !onlyExtends(one) && total(one.legs), moment(one.time)]

/** @param {Payment[]} payments @param {(payment: Payment) => Child[]} row */
export async function paymentRows(payments, row = paymentRow) {
  await learnScales(payments)
  return payments.map(row)
}

const approvalsOf = (/** @type {Payment} */ { approvals = [] }) => approvals.map((one) =>
  `${one.rule}: ${one.by.length} of ${one.need}${one.by.length ? ` (${one.by.join(', ')})` : ''}`)
  .join(', ')

/** @param {AbortSignal} signal @param {string} [party] */
export const holds = (signal, party) => paged('payment.list', { status: 'held', party }, signal, {
  heads: 'Hold|From|To|=Still held|>Created (UTC)|>Expires (UTC)', empty: 'No holds are open.',
  rows: (page) => paymentRows(page.payments, (one) => [paymentName(one), ...parties(one),
    stillHeld(one), moment(one.time), moment(one.ends_at)]) })

/** @param {AbortSignal} signal @param {string} [party] */
export const pending = (signal, party) => paged('payment.list', { status: 'pending', party },
  signal, { heads: 'Payment|From|To|=Amount|Approvals|>Deadline (UTC)',
    empty: 'No payments are waiting for approval.',
    rows: (page) => paymentRows(page.payments, (one) => [paymentName(one), ...parties(one),
      total(one.legs), make('span', 'wrap', approvalsOf(one)), moment(one.ends_at)]) })

/** A refused payment does not own its reference, so a search for one has to scan.
 * @param {AbortSignal} signal @param {object} [filter] @param {string} [reference] */
export const refusals = (signal, filter, reference) => paged('event.list', {
  types: ['payment.refused'], order: 'newest', ...filter }, signal, {
  heads: 'Payment|From|To|=Amount|Reason|>Time (UTC)',
  empty: reference ? 'No refused payment has this reference.' : 'No payments were refused.',
  rows: (page) => paymentRows(
    page.events.filter((one) => !reference || one.reference === reference),
    (one) => [paymentName(one), ...parties(one), total(one.legs),
      make('span', 'wrap', reason(one)), moment(one.time)]) })

/** @param {Payment} payment */
function outcome(payment) {
  const [at, end] = [payment.time, payment.ends_at].map((time) => `${moment(time)} UTC`)
  switch (payment.status) {
    case 'pending': return `Not paid yet. It is refused unless it is approved by ${end}.`
    case 'refused': return `Refused at ${at}: ${reason(payment)}.`
    case 'held': return `Held at ${at}. ${stillHeld(payment)} is still held, and expires at ${end}.`
    case 'posted': return `Posted at ${at}.`
    case 'raised': return `${onlyExtends(payment) ? 'Extended' : 'Raised'} the hold at ${at}. `
      + `It was then due to expire at ${end}.`
    default: return payment.kind === 'release' ? `Released the hold at ${at}.`
      : `Held at ${at}, then ${payment.status}.`
  }
}

/** A payment's captures, raises, release and refunds, and its captures' refunds.
 * @param {string} original @param {AbortSignal} signal */
const linked = (original, signal) => paged('payment.list', { original, limit: CAPTURES_MAX },
  signal, { heads: PAYMENT_HEADS, empty: 'No captures, refunds or releases refer to this payment.',
    rows: async ({ payments }) => {
      const refunds = await Promise.all(payments.map(async ({ id, kind, status }) =>
        kind === 'capture' && status === 'posted'
          ? (await read('payment.list', { original: id })).payments : []))
      return paymentRows(payments.flatMap((one, index) => [...refunds[index], one]))
    } })

/** @param {Route} route */
export async function paymentView({ id, signal }) {
  const payment = await read('payment.get', { id })
  const { legs, original, reference } = payment
  await learnScales([payment])
  const extras = /** @type {const} */ (['asked', 'raised', 'captured', 'refunded'])
    .filter((name) => legs.some((leg) => leg[name]))
  const balance = (/** @type {string | undefined} */ amount, /** @type {object} */ leg) =>
    money(amount, leg) || (!payment.error && make('span', 'soft', 'not visible'))
  return [make('p', 'kind', capital(kindOf(payment) ?? 'payment')),
    heading((!onlyExtends(payment) && total(legs)) || 'No amount', statusOf(payment)),
    make('p', '', outcome(payment)),
    legs.length > 0 && section('Legs', table(['From|To|=Amount', ...extras.map(capital),
      'Payer\u2019s balance after', 'Payee\u2019s balance after'].join('|>'),
    legs.map((leg) => [link('account', leg.debit), link('account', leg.credit),
      money(leg.amount, leg), ...extras.map((name) => money(leg[name] ?? '0', leg)),
      balance(leg.debit_balance, leg), balance(leg.credit_balance, leg)]))),
    section('Details', facts('details', { Id: make('code', '', payment.id),
      Reference: reference && make('bdi', '', reference),
      Original: original && link('payment', original, payment.original_reference),
      Approvals: approvalsOf(payment), 'Sent by': payment.by, Forced: payment.force && 'Yes',
      'Effective (UTC)': moment(payment.effective_at), Seq: String(payment.seq),
      Metadata: metadata(payment.metadata) })),
    section('Linked payments', linked(payment.id, signal))]
}
