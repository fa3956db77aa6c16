// The page of one payment, with its order: the first payment, and all that refer to it.
import { decisions } from './actions.js'
import { read } from './api.js'
import { effectiveFact, loadBooks } from './books.js'
import { facts, failure, heading, link, make, metadata, note, optionalSection, paged, part, section,
  table } from './dom.js'
import { capital, moment, money, reason } from './format.js'
import { holdEnd, passesThrough, payersOf, stillHeld, total } from './legs.js'
import { EFFECTS, PAYMENT_HEADS, amountOf, approvalsOf, chainOf, complete, isKnown, onlyExtends,
  paymentRow, paymentRows, refusals, statusOf, titleOf } from './payments.js'
import { reversals } from './refund.js'
/** @import { Payment, Route } from './types.js' */

const ORDER_PAYMENTS_MAX = 200 // that refer to one payment and are shown at once
const CAPTURES_MAX = 24 // of a hold, whose refunds are listed with it

/** @param {Payment} payment */
function outcome(payment) {
  const [at, end] = [payment.time, payment.ends_at].map((time) => `${moment(time)} UTC`)
  switch (payment.status) {
    case 'pending': return `Not paid yet. It is refused unless it is approved by ${end}.`
    case 'refused': return `Refused at ${at}: ${reason(payment)}.`
    case 'held': return `Held at ${at}. ${stillHeld(payment)} is still held, and expires at ${end}.`
    case 'posted': return payment.kind === 'expiry' ? `Unused credit expired at ${at}.`
      : `Posted at ${at}.`
    case 'lowered': return `Lowered the hold at ${at}.`
    case 'raised': return `${onlyExtends(payment) ? 'Extended' : 'Raised'} the hold at ${at}. `
      + `It was then due to expire at ${end}.`
    default: return payment.kind === 'release' ? `Released the hold at ${at}.`
      : payment.kind === 'hold' ? `Held at ${at}. Then ${holdEnd(payment)}.`
        : `${capital(payment.status)} at ${at}.`
  }
}

/** The amount, and what it is. @param {Payment} payment */
function headline(payment) {
  const what = ['refused', 'pending'].includes(payment.status) ? 'requested'
    : !payment.kind ? 'paid' : isKnown(payment) ? EFFECTS[payment.kind] : payment.kind
  return !amountOf(payment) ? 'No amount' : make('span', '', capital(amountOf(payment)),
    make('span', 'what', ` ${what}`,
      passesThrough(payment.legs) && `, net of ${payment.legs.length} legs`))
}

/** What was held, captured and refunded. @param {Payment} first @param {Payment[]} captures
 * @param {boolean} isWhole whether these are all captures */
function orderFigures({ kind, status, legs }, captures, isWhole) {
  /** @param {'amount' | 'raised' | 'lowered' | 'captured' | 'excess' | 'refunded'} name
   * @param {Payment['legs']} of */
  const column = (name, of = legs) => of.map((leg) => BigInt(leg[name] ?? 0))
  /** @param {bigint[]} one @param {bigint[]} other */
  const plus = (one, other, sign = 1n) => one.map((amount, index) => amount + sign * other[index])
  const sum = (/** @type {bigint[]} */ amounts) =>
    total(legs, (_, index) => amounts[index], payersOf(legs))
  if (kind !== 'hold') {
    return status === 'posted' && (!kind || kind === 'capture') && facts('figures', {
      Paid: total(legs), Refunded: sum(column('refunded')),
      Net: sum(plus(column('amount'), column('refunded'), -1n)) })
  }
  const [held, captured] = [plus(column('amount'), column('raised')), column('captured')]
  // A hold from before feature level 3 does not count the refunds of its captures.
  const counted = legs.some((leg) => leg.refunded)
  const refunded = captures.reduce((before, one) => counted ? before
    : plus(before, column('refunded', one.legs)), column('refunded'))
  const [lowered, excess] = [column('lowered'), column('excess')]
  return facts('figures', { Held: sum(held), ...lowered.some(Boolean) && { Lowered: sum(lowered) },
    Captured: sum(captured), ...excess.some(Boolean) && { 'Beyond the hold': sum(excess) },
    [status === 'held' ? 'Still held' : 'Freed']:
      sum(plus(plus(held, excess), plus(captured, lowered), -1n)),
    ...(counted || isWhole) && { Refunded: sum(refunded),
      Net: sum(plus(captured, refunded, -1n)) } })
}

/** One row for each payment of the order, oldest first.
 * @param {Payment} payment @param {AbortSignal} signal */
async function wholeOrder(payment, signal) {
  const followers = (/** @type {Payment} */ { id }) =>
    read('payment.list', { original: id, limit: ORDER_PAYMENTS_MAX })
  const first = (payment.original && (await chainOf(payment.original)).at(-1)) || payment
  const { payments, cursor } = await followers(first)
  const captures = payments.filter((one) => one.kind === 'capture' && one.status === 'posted')
  const wanted = captures.filter((one) => captures.length <= CAPTURES_MAX
    || one.legs.some((leg) => leg.refunded))
  const refunds = await Promise.all(wanted.slice(0, CAPTURES_MAX).map(followers))
  const all = [first, ...payments, ...refunds.flatMap((page) => page.payments)]
    .sort((one, other) => one.seq - other.seq)
  const isCut = wanted.length > CAPTURES_MAX || refunds.some((page) => page.cursor)
  const grid = table(PAYMENT_HEADS, await paymentRows(all))
  const current = grid.querySelectorAll('tbody tr')[all.findIndex(({ id }) => id === payment.id)]
  if (current) current.ariaCurrent = 'true'
  /** @param {Payment} of @param {string | null} from */
  const list = (of, from) => paged('payment.list', { original: of.id, cursor: from }, signal, {
    heads: PAYMENT_HEADS, empty: 'None.', rows: (page) => paymentRows(page.payments, paymentRow) })
  const [figures, ids] = [orderFigures(first, captures, cursor === null), all.map(({ id }) => id)]
  return [figures, figures && passesThrough(first.legs) && make('p', 'about', 'These figures are '
    + `those of ${payersOf(first.legs).join(', ')}. Legs that only pass money on do not count.`),
    all.length > 1 ? grid : note('No captures, refunds or releases of this payment were accepted.'),
    isCut && note('Some refunds are not listed. Open a capture to see all of its refunds.'),
    cursor && section('Earlier payments of this order', list(first, cursor)),
    (isCut || cursor) && payment.kind === 'capture'
      && section('Refunds of this capture', list(payment, null)),
    optionalSection('Refused requests for this order', refusals(signal,
      { accounts: [first.legs[0].debit], from: first.seq, limit: 1000 },
      (one) => ids.includes(one.original ?? '') && !ids.includes(one.id)))]
}

/** @param {Route} route */
export async function paymentView({ id, signal }) {
  const payment = await read('payment.get', { id })
  const { legs, original, reference } = payment
  await complete([payment])
  if (payment.effective_at) await loadBooks()
  const isUntried = payment.status === 'refused' && !payment.pending_seq
  const extras = /** @type {const} */ (
    ['asked', 'raised', 'lowered', 'captured', 'excess', 'refunded'])
    .filter((name) => !isUntried && legs.some((leg) => leg[name]))
  // A total that could not be divided is recorded in the first leg, and a refused release has the
  // amounts of its hold. Both would mislead.
  const hidesLegs = (isUntried && payment.kind === 'release') || (legs.length > 1
    && payment.error?.data.param === 'amount'
    && ['exceeds_original', 'original_differs', 'hold_ended'].includes(payment.error.data.code))
  const balance = (/** @type {string | undefined} */ amount, /** @type {object} */ leg) =>
    money(amount, leg) || make('span', 'soft', 'not visible')
  const [isPending, isPosted] = [payment.status === 'pending', payment.status === 'posted']
  return [make('p', 'kind', titleOf(payment),
    reference && ' \u00b7 ', reference && make('bdi', '', reference)),
  heading(headline(payment), statusOf(payment), isPending ? (await decisions(signal))(payment)
    : await reversals(payment, signal).catch(failure)),
  make('p', '', outcome(payment)),
  payment.status !== 'refused' && payment.kind !== 'expiry' && (!isPending || original)
    && section('Order', part(() => wholeOrder(payment, signal))),
  legs[0]?.debit && !hidesLegs && section('Legs', table([
    `From|To|=${isUntried ? 'Requested' : 'Amount'}`,
    ...extras.map((name) => name === 'asked' ? 'Ceiling' : capital(name)),
    ...isPosted ? ['Payer\u2019s balance after', 'Payee\u2019s balance after'] : []].join('|>'),
  legs.map((leg) => [link('account', leg.debit), link('account', leg.credit),
    (isUntried && leg.asked ? 'up to ' : '') + money(leg.amount, leg),
    ...extras.map((name) => money(leg[name] ?? (name === 'asked' ? undefined : '0'), leg)),
    balance(leg.debit_balance, leg), balance(leg.credit_balance, leg)]))),
  section('Details', facts('details', { Id: make('code', '', payment.id),
    Reference: reference && make('bdi', '', reference),
    Original: original && link('payment', original, payment.original_reference),
    Approvals: approvalsOf(payment), 'Sent by': payment.by, Forced: payment.force && 'Yes',
    'Expiring credit afterwards': legs.length > 0 && money(payment.expiring, legs[0]),
    ...effectiveFact(payment), Seq: String(payment.seq),
    Metadata: metadata(payment) }))]
}
