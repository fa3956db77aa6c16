// What the legs of a payment move together. Money can pass through an account, as when a seller
// pays a fee out of the price. The sum of the legs then counts it twice, so an amount here is what
// the payers lose: the accounts that pay more than they get.
import { money } from './format.js'
/** @import { Payment } from './types.js' */
/** @typedef {Payment['legs'][0]} Leg @typedef {(leg: Leg, index: number) => bigint} LegSum */

const legAmount = (/** @type {Leg} */ leg) => BigInt(leg.amount)

/** The sum of the legs that have this account on this side.
 * @param {Leg[]} legs @param {'debit' | 'credit'} side @param {string} id @param {LegSum} of */
export const sideSum = (legs, side, id, of = legAmount) =>
  legs.reduce((sum, leg, index) => leg[side] === id ? sum + of(leg, index) : sum, 0n)

/** An account that gets nothing is a payer even with 0, because a raise can add to its leg.
 * @param {Leg[]} legs @param {LegSum} [of] */
export const payersOf = (legs, of) => [...new Set(legs.map((leg) => leg.debit))].filter((id) => {
  const gets = sideSum(legs, 'credit', id, of)
  return gets === 0n || sideSum(legs, 'debit', id, of) > gets
})

/** What the payers lose in each currency. A refused leg can name one account twice, or none.
 * @param {Leg[]} legs @param {LegSum} of */
export function total(legs, of = legAmount, payers = payersOf(legs, of)) {
  const sign = (/** @type {Leg} */ { debit, credit }) =>
    debit === credit ? 1n : BigInt(payers.includes(debit)) - BigInt(payers.includes(credit))
  return [...new Set(legs.map((leg) => leg.currency))].map((currency) => money(legs.reduce(
    (sum, leg, index) => leg.currency === currency ? sum + sign(leg) * of(leg, index) : sum, 0n),
  { currency })).join(' + ')
}

/** The legs that are not zero, or all if none is. @param {Leg[]} legs */
export function movingLegs(legs) {
  const moving = legs.filter((leg) => leg.amount !== '0' || leg.raised || leg.excess)
  return moving.length > 0 ? moving : legs
}

/** Whether an account both gets and pays money. @param {Leg[]} legs */
export const passesThrough = (legs) => legs.some((leg) => leg.debit && leg.amount !== '0'
  && legs.some((other) => other !== leg && other.credit === leg.debit && other.amount !== '0'))

/** What is left of a hold's leg, or was left at its end. */
export const heldOf = (/** @type {Leg} */ leg) => BigInt(leg.amount) + BigInt(leg.raised ?? 0)
  + BigInt(leg.excess ?? 0) - BigInt(leg.captured ?? 0) - BigInt(leg.lowered ?? 0)
export const stillHeld = (/** @type {Payment} */ { legs }) => total(legs, heldOf)
const freedOf = (/** @type {Leg} */ leg) => heldOf(leg) + BigInt(leg.lowered ?? 0)
/** A hold with any capture ends with the status `captured`. @param {Payment} hold */
export const isPartlyCaptured = ({ status, legs }) => status === 'captured' && legs.some(freedOf)

/** What became of the money of a hold that has ended. @param {Payment} hold */
export function holdEnd({ status, legs }) {
  const how = legs.some((leg) => leg.captured)
    ? `${total(legs, (leg) => BigInt(leg.captured ?? 0))} was captured`
    : status === 'released' ? 'it was released' : 'it expired'
  return legs.some(freedOf) ? `${how}, and ${total(legs, freedOf)} was freed` : how
}
