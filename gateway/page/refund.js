// Refunds and releases.
//
// All of the console's requests for one order take their ids from one sequence, which is derived
// from the order's id. A dialog takes the first unused id, and only then reads the order. So any
// other request of a console, from any tab or person, has either been executed and is shown in the
// dialog, or has the same id, and then the ledger executes only one of the two. Nothing is stored
// in the browser.
import { actionButtons } from './actions.js'
import { LINEARIZABLE, codeOf, read, write } from './api.js'
import { make, table, update } from './dom.js'
import { decimal, minorUnits, moment, money, reason, scaleOf } from './format.js'
import { heldOf, holdEnd, passesThrough, payersOf, sideSum, stillHeld, total } from './legs.js'
import { complete } from './payments.js'
/** @import { Action } from './actions.js' */
/** @import { Payment } from './types.js' */

const ORDER_PAGES_MAX = 8 // of one list
const REFUNDED_CAPTURES_MAX = 24 // whose refunds are listed; the others count by their amounts
const LEGS_SIMULATED_MAX = 32 // fewer than the burst of the lowest rate limit
const EARLIER_REFUNDS_SHOWN = 3
/** Errors of a simulation after which an action is not offered. */
const IMPOSSIBLE = ['not_allowed', 'payment_not_found', 'original_differs', 'exceeds_original',
  'hold_ended', 'not_supported_yet']
/** Ids of a sequence that a refusal or an unrelated payment has used. @type {Set<string>} */
const wastedIds = new Set()

/** All but the last four digits of a version 8 UUID. Pages of different releases must agree on it,
 * so it must never change. Web Crypto is missing on plain HTTP, and nothing here is a secret.
 * @param {string} order */
function sequenceOf(order) {
  let bits = BigInt(`0x${order.replaceAll('-', '')}`)
  for (let round = 0; round < 4; round++) {
    bits = BigInt.asUintN(128, ((bits ^ bits >> 64n) + 1n) * 0x9e3779b97f4a7c15f39cc0605cedc835n)
  }
  return bits.toString(16).padStart(32, '0')
    .replace(/(.{8})(.{4})(.{3})(.{3})(.{8}).*/, '$1-$2-8$3-8$4-$5')
}

/** @param {object} params of `payment.list` */
async function allPayments(params) {
  const all = []
  for (let pages = 0, cursor = null; pages < ORDER_PAGES_MAX; pages++) {
    /** @type {{ payments: Payment[], cursor: string | null }} */
    const page = await read('payment.list', { ...params, ...LINEARIZABLE, limit: 1000, cursor })
    all.push(...page.payments)
    if (!(cursor = page.cursor)) return all
  }
  throw new Error('This order has too many payments for the console. Use the command line.')
}

/** A capture belongs to the order of its hold. @param {Payment} payment */
const orderIdOf = ({ id, kind, original }) => (kind === 'capture' && original) || id

/** The payments that have ids of the order's sequence. @param {Payment} payment */
const takenIds = (payment) => allPayments({ prefix: sequenceOf(orderIdOf(payment)) })

/** @param {Payment} payment @param {Payment[]} taken as it was when the dialog opened */
function nextId(payment, taken) {
  const prefix = sequenceOf(orderIdOf(payment))
  const used = new Set([...taken.map((one) => one.id), ...wastedIds])
  const idAt = (/** @type {number} */ index) => prefix + index.toString(16).padStart(4, '0')
  let index = 0
  while (used.has(idAt(index))) index++
  return idAt(index)
}

/** @param {Payment} payment */
const unrefunded = ({ kind, legs }) => legs.map((leg) =>
  BigInt((kind === 'hold' ? leg.captured : leg.amount) ?? 0) - BigInt(leg.refunded ?? 0))

/** The order's posted and pending refunds, newest first, and what is refunded and left of each leg.
 * With `isCut`, the list of refunds can be incomplete.
 * @param {Payment} payment @param {Payment[]} taken the payments that have ids of the sequence */
async function refundState(payment, taken) {
  const order = orderIdOf(payment)
  const followers = await allPayments({ original: order })
  const captures = followers.filter((one) => one.kind === 'capture' && one.status === 'posted')
  const originals = [...new Set([order, payment.id, ...captures.map((one) => one.id)])]
  const ofCaptures = await Promise.all(originals.slice(1, 1 + REFUNDED_CAPTURES_MAX)
    .map((original) => allPayments({ original })))
  const refunds = [...new Map([...taken, ...followers, ...ofCaptures.flat()]
    .map((one) => [one.id, one])).values()].sort((one, other) => other.seq - one.seq)
    .filter(({ kind, status, original = '' }) => kind === 'refund' && status !== 'refused'
      && originals.includes(original))
  const current = await Promise.all([...new Set([order, payment.id])]
    .map((id) => read('payment.get', { id, ...LINEARIZABLE })))
  const [whole, own = whole] = current.map((now) => {
    const waiting = refunds.filter((one) => one.status === 'pending'
      && (now.id === order || one.original === now.id))
    return unrefunded(now).map((amount, index) =>
      waiting.reduce((rest, one) => rest - BigInt(one.legs[index].amount), amount))
  })
  const left = own.map((amount, index) => whole[index] < amount ? whole[index] : amount)
  // A hold from before feature level 3 does not count the refunds of its captures.
  const counted = current[0].legs.some((leg) => leg.refunded) ? [current[0]] : captures
  return { order: current[0], refunds, isCut: originals.length > 1 + REFUNDED_CAPTURES_MAX,
    refunded: left.map((_, index) =>
      counted.reduce((sum, { legs }) => sum + BigInt(legs[index].refunded ?? 0), 0n)),
    left: left.map((amount) => amount > 0n ? amount : 0n) }
}

/** For each payer that is expiring credit, a warning that a refund may not stay there.
 * @param {Payment} order @returns {Promise<Map<string, string | false>>} */
async function expiryWarnings({ legs, use_expiring: usesCredit }) {
  const warningOf = async (/** @type {string} */ id) => {
    const account = await read('account.get', { id, ...LINEARIZABLE })
      .catch((error) => codeOf(error) === 'not_found' ? null : Promise.reject(error))
    if (!account) { // the last leg is that of the main account
      return Boolean(usesCredit) && id !== legs.at(-1)?.debit
        && 'If this credit has expired, the payer does not keep a refund.'
    }
    const { expires_at: at, expires_to: to, time } = account
    return !at ? false : Date.parse(at) <= Date.parse(time)
      ? `This credit has expired. A refund goes to ${to} at once.`
      : `This credit expires at ${moment(at)} UTC, and then goes to ${to}.`
  }
  return new Map(await Promise.all([...new Set(legs.map((leg) => leg.debit))]
    .map(async (id) => /** @type {const} */ ([id, await warningOf(id)]))))
}

/** Divides a total as the ledger does. The dialog can thus show each leg before it is sent.
 * @param {bigint} amount @param {bigint[]} left @param {boolean} inProportion */
function divide(amount, left, inProportion) {
  const all = left.reduce((sum, one) => sum + one)
  const shares = left.map((one) => inProportion ? amount * one / all : 0n)
  const remainder = (/** @type {number} */ index) => amount * left[index] % all
  let rest = shares.reduce((sum, one) => sum - one, amount)
  for (const index of [...left.keys()].sort((one, other) => !inProportion ? other - one
    : Number(remainder(other) - remainder(one)))) {
    const most = inProportion ? 1n : left[index]
    const added = rest < most ? rest : most
    shares[index] += added
    rest -= added
  }
  return shares
}

/** The total of a refund. If the order passed money on, it also says who gets the refund.
 * @param {Payment['legs']} legs of the order @param {(bigint | string)[]} amounts
 * @param {boolean[]} [offered] the legs that count */
function refundText(legs, amounts, offered) {
  const parts = legs.map((leg, index) => ({ ...leg, amount: `${amounts[index]}` }))
    .filter((_, index) => offered?.[index] ?? true)
  const gainers = payersOf(parts).filter((id) => sideSum(parts, 'debit', id) > 0n).join(', ')
  return total(parts) + (passesThrough(legs) && gainers ? ` (to ${gainers})` : '')
}

/** Names the money that stays with its payees, such as the other half of an exchange.
 * @param {Payment['legs']} legs @param {bigint[]} staying */
const stayingLegs = (legs, staying) => staying.some(Boolean)
  && make('div', { id: 'staying', className: 'alert warn' },
    make('p', '', 'You cannot refund these legs here, so they stay paid:'),
    ...legs.map((leg, index) => staying[index] > 0n && make('p', '', `${leg.credit} keeps `,
      make('strong', '', money(staying[index], leg)), ` from ${leg.debit}.`)))

/** A field for each leg, and one for the total where the ledger can divide one. All start empty.
 * `amounts` throws unless they hold a valid refund. @param {Payment['legs']} legs
 * @param {bigint[]} left @param {Map<string, string | false>} warnings by payer
 * @param {boolean[]} allowed */
function refundForm(legs, left, warnings, allowed) {
  const field = (/** @type {string} */ id, /** @type {string} */ ariaLabel) =>
    make('input', { id, ariaLabel, inputMode: 'decimal', autocomplete: 'off', maxLength: 60 })
  const open = [...legs.keys()].filter((index) => left[index] > 0n)
  const fields = legs.map((leg, index) => field(open.length === 1 && open[0] === index ? 'amount'
    : `amount-${index}`, `Refund from ${leg.credit} to ${leg.debit} in ${leg.currency}`))
  const [onePayer, onePayee] = /** @type {const} */ (['debit', 'credit'])
    .map((side) => legs.every((leg) => leg[side] === legs[0][side]))
  const [sum, outcome] = [field('amount', 'Total'), make('p', { id: 'outcome', role: 'status' })]
  /** @param {string} text @param {Payment['legs'][0]} leg @param {bigint} most */
  const parse = (text, leg, most) => {
    const amount = text.trim() ? minorUnits(text.trim(), leg) : 0n
    if (amount > most) throw new Error(`Only ${money(most, leg)} is left to refund.`)
    return amount
  }
  const all = left.reduce((one, other) => one + other)
  const amounts = () => {
    parse(sum.value, legs[0], all)
    const values = fields.map(({ value }, index) => parse(value, legs[index], left[index]))
    if (!values.some(Boolean)) throw new Error('Enter the amount to refund.')
    return values
  }
  /** @param {() => bigint[] | void} change returns the new values of the legs' fields, if any */
  const edit = (change) => () => {
    try {
      change()?.forEach((amount, index) => {
        fields[index].value = amount ? decimal(amount, scaleOf(legs[index])) : ''
      })
      const values = amounts()
      update(outcome, make('strong', '', `This refunds ${refundText(legs, values, allowed)}`),
        `, and leaves ${refundText(legs, left.map((one, at) => one - values[at]), allowed)} `,
        allowed.every(Boolean) ? 'to refund.' : 'that you may refund.')
    } catch (error) {
      update(outcome, make('span', 'warn', /** @type {Error} */ (error).message))
    }
  }
  sum.oninput = edit(() => {
    for (const one of fields) one.value = ''
    return divide(parse(sum.value, legs[0], all), left, onePayer)
  })
  for (const one of fields) one.oninput = edit(() => { sum.value = '' })
  const hasTotal = open.length > 1 && (onePayer || onePayee)
  const everything = make('button', { id: 'everything', onclick: edit(() => {
    sum.value = hasTotal ? decimal(all, scaleOf(legs[0])) : ''
    return left
  }) }, 'All that is left')
  return { amounts, elements: [table('From|Back to|>Left|=Refund', open.map((index) =>
    [legs[index].credit, legs[index].debit, money(left[index], legs[index]), fields[index]])),
  ...[...warnings].map(([id, text]) => text && open.some((index) => legs[index].debit === id)
    && make('p', 'alert warn', make('strong', '', id), `: ${text}`)),
  make('div', 'buttons', everything,
    hasTotal && make('label', '', `Total in ${legs[0].currency}`, sum)), outcome] }
}

/** Sends the request, and explains a used id. @param {{ id: string }} params
 * @param {Payment} payment @param {string} done such as 'refunded' */
const sendOnce = (params, payment, done) => write('payment.create', params).catch(async (error) => {
  const settled = (/** @type {string} */ message, repeatable = false) =>
    Object.assign(new Error(message), { settled: true, repeatable })
  if (codeOf(error) !== 'idempotency_mismatch') {
    if (!error.settled) throw error
    const refusal = { ...payment, original: payment.id, total: undefined, error }
    await complete([refusal]).catch(() => {})
    wastedIds.add(params.id)
    throw settled(`Refused: ${reason(refusal)}.`, codeOf(error) !== 'hold_ended')
  }
  const isUnrelated = await read('payment.get', { id: params.id, ...LINEARIZABLE })
    .then((other) => !other.original, (cause) => codeOf(cause) === 'not_found')
  if (!isUnrelated) {
    throw settled('This request was not executed, because another one for this payment came '
      + 'first. Close this dialog, and look at the payment again.')
  }
  wastedIds.add(params.id)
  throw settled(`Nothing was ${done}, because an unrelated payment has the id of this request. `
    + 'Press "Try again" to use the next id.', true)
})

/** @param {Awaited<ReturnType<typeof refundState>>} state @param {HTMLInputElement} checkbox */
const earlierRefunds = ({ order, refunds, refunded, isCut }, checkbox) => make('div', 'alert warn',
  ...refunds.slice(0, EARLIER_REFUNDS_SHOWN).map(({ legs, status, time, by }) => make('p', '',
    refundText(order.legs, legs.map((leg) => leg.amount)),
    status === 'pending' ? ' has been waiting for approval since' : ' was refunded at',
    ` ${moment(time)} UTC${by ? `, sent by ${by}` : ''}.`)),
  isCut ? make('p', '', 'The order has too many captures to list all of its refunds.')
    : refunds.length > EARLIER_REFUNDS_SHOWN
      && make('p', '', `The order has ${refunds.length} refunds in all.`),
  make('p', '', `${refundText(order.legs, refunded)} has been refunded in all.`),
  make('label', '', checkbox, 'I want to make a further refund'))

/** @param {Payment} payment @param {object} target names the payment in a request
 * @param {boolean[]} allowed the legs that the user may refund @returns {Action} */
function refund(payment, target, allowed) {
  /** @type {() => { id: string, amounts: string[] }} */
  let request
  /** @type {(id: string) => Promise<void>} */
  let checkUnchanged
  return { verb: 'Refund', title: 'Refund this payment?',
    details: async () => {
      const taken = await takenIds(payment)
      const state = await refundState(payment, taken)
      const { refunds, refunded, left } = state
      const mine = left.map((amount, index) => allowed[index] ? amount : 0n)
      const scope = allowed.every(Boolean) ? '' : ' on the legs that you may refund'
      if (!mine.some(Boolean)) throw new Error(`Nothing is left to refund${scope}.`)
      const form = refundForm(payment.legs, mine, await expiryWarnings(state.order), allowed)
      const further = make('input', { id: 'further', type: 'checkbox' })
      const hasRefund = refunds.length > 0 || refunded.some(Boolean)
      const needsTick = hasRefund || state.isCut
      request = () => {
        const amounts = form.amounts().map(String)
        if (needsTick && !further.checked) {
          throw new Error(`This order ${hasRefund ? 'already has' : 'may have'} a refund. `
            + 'Tick the box to make a further one.')
        }
        return { id: nextId(payment, taken), ...target, amounts }
      }
      // The id guards against other consoles. This notices refunds that a program has made.
      checkUnchanged = async (id) => {
        const now = await refundState(payment, [])
        const isChanged = `${now.refunded}` !== `${refunded}`
          || now.refunds.some((one) => !refunds.some((known) => known.id === one.id))
        // A request whose id is used pays nothing, and its response says what happened.
        if (isChanged && !(await takenIds(payment)).some((one) => one.id === id)) {
          throw new Error('This attempt was not sent, because the payment has been refunded in the '
            + 'meantime. Close this dialog, and look at the payment again.')
        }
      }
      return [make('p', '', make('strong', '', refundText(payment.legs, mine, allowed)),
        ` is left to refund${scope}.`),
      stayingLegs(payment.legs, left.map((amount, index) => amount - mine[index])),
      needsTick && earlierRefunds(state, further), ...form.elements]
    },
    validate: () => request(),
    run: async () => {
      const params = request()
      await checkUnchanged(params.id)
      const { status, replayed } = await sendOnce(params, payment, 'refunded')
      const amount = refundText(payment.legs, params.amounts, allowed)
      return status === 'pending' ? `The refund of ${amount} is waiting for approval.`
        : replayed ? `The refund of ${amount} was already made. It was paid only once.`
          : `Refunded ${amount}.`
    } }
}

/** @param {Payment} hold @returns {Action} */
function release(hold) {
  /** @type {Payment[]} */
  let taken
  return { verb: 'Release', title: 'Release this hold?', danger: true,
    details: async () => {
      taken = await takenIds(hold)
      const now = await read('payment.get', { id: hold.id, ...LINEARIZABLE })
      if (now.status !== 'held') throw new Error(`This hold has ended: ${holdEnd(now)}.`)
      return [make('p', '', make('strong', '', stillHeld(now)), ' is still held. A release frees '
        + 'all of it for the payer, and ends the hold.'), table('From|To|=Still held',
        now.legs.map((leg) => [leg.debit, leg.credit, money(heldOf(leg), leg)]))]
    },
    run: async () => {
      const params = { id: nextId(hold, taken), release: hold.id }
      const { legs = [], replayed } = await sendOnce(params, hold, 'released')
      return replayed ? `The hold was already released, which freed ${total(legs)}.`
        : `Released ${total(legs)}.`
    } }
}

/** The buttons that the user may use. A simulation asks the ledger, so no permission is guessed.
 * @param {Payment} payment @param {AbortSignal} signal */
export async function reversals(payment, signal) {
  const { id, kind, status, legs } = payment
  const isPossible = async (/** @type {object} */ item) => {
    const page = await read('payment.simulate', { mode: 'independent', items: [item] })
      .catch((error) => IMPOSSIBLE.includes(error.cause) ? null : Promise.reject(error))
    return page !== null && !IMPOSSIBLE.includes(page.results[0].error?.data.code ?? '')
  }
  const target = { refund: id, ...kind === 'hold' && { all_captures: true } }
  const isPaid = kind === 'hold' || (status === 'posted' && (!kind || kind === 'capture'))
  const open = unrefunded(payment).map((amount) => isPaid && amount > 0n)
  // A seller, or an agent with a mandate, may refund some legs, such as all but the platform's fee.
  const tried = open.filter(Boolean).length < 2 ? [] : [...legs.keys()]
    .filter((index) => open[index] && legs[index].credit_balance).slice(0, LEGS_SIMULATED_MAX)
  const allowed = open.includes(true) && await isPossible(target) ? legs.map(() => true)
    : await Promise.all(legs.map(async (_, index) => tried.includes(index)
      && isPossible({ ...target, amounts: legs.map((_, at) => at === index ? '1' : '0') })))
  return actionButtons(signal,
    kind === 'hold' && status === 'held' && await isPossible({ release: id }) && release(payment),
    allowed.includes(true) && refund(payment, target, allowed))
}
