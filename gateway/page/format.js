// Amounts, times and sizes as text. An amount is a string or a BigInt, and never a float.
import { read } from './api.js'
/** @import { Payment } from './types.js' */

/** The number of decimals of each currency. @type {Map<string | undefined, number>} */
const scales = new Map()
/** The currencies that were read since `doubtScales`, and how far. Their list only grows. */
const unlisted = () => ({ seq: 0, cursor: /** @type {string | null} */ (null), codes: new Set() })
let listed = unlisted()

/** Has each scale read again before its next use. After a restore or the restart of a development
 * node, the same address serves another ledger. */
export const doubtScales = () => { listed = unlisted() }

/** Loads the scales that `money` needs for these payments. @param {Payment[]} payments */
export const learnScales = (payments) => learnCurrencies(
  payments.flatMap((one) => [...one.legs, one.error?.data].map((part) => part?.currency)),
  Math.max(0, ...payments.map((one) => one.seq)))

/** @param {(string | undefined)[]} codes @param {number} seq at which they all exist */
export async function learnCurrencies(codes, seq) {
  const list = listed
  while (seq > list.seq && codes.some((code) => code && !list.codes.has(code))) {
    const page = await read('currency.list',
      { limit: 1000, cursor: list.cursor, stale: null, min_seq: seq })
    for (const { code, scale } of page.currencies) {
      scales.set(code, scale)
      list.codes.add(code)
    }
    Object.assign(list, page.cursor ? { cursor: page.cursor } : { seq })
  }
}

/** Separates thousands with narrow no-break spaces. @param {string | number} number */
export const grouped = (number) => String(number)
  .replace(/\d+/, (whole) => whole.replace(/\B(?=(\d{3})+$)/g, '\u202f'))

/** `decimal('-1999', 2)` is `'-19.99'`. @param {string | bigint} amount @param {number} scale */
export const decimal = (amount, scale) => String(amount).replace(/\d+/, (digits) => scale === 0
  ? digits : `${digits.slice(0, -scale) || 0}.${digits.slice(-scale).padStart(scale, '0')}`)

/** @param {string | bigint | undefined} amount @param {{ currency?: string, scale?: number }} of */
export function money(amount, { currency, scale = scales.get(currency) }) {
  if (amount === undefined) return ''
  if (scale === undefined) return `${grouped(String(amount))} minor units`
  return `${grouped(decimal(amount, scale)).replace('-', '\u2212')}\u00a0${currency}`
}

/** @param {{ currency?: string }} of */
export function scaleOf({ currency }) {
  const scale = scales.get(currency)
  if (scale === undefined) throw new Error(`The currency ${currency} is unknown.`)
  return scale
}

/** Reads an amount that a person typed, with a decimal point or comma. A comma that could separate
 * thousands is an error. @param {string} text @param {{ currency?: string }} of */
export function minorUnits(text, of) {
  const [scale, [, whole, fraction = '']] = [scaleOf(of), /^(\d+)(?:[.,](\d+))?$/.exec(text) ?? []]
  if (!whole || fraction.length > scale || /^[1-9]\d*,\d{3}$/.test(text)) {
    const example = decimal(12n * 10n ** BigInt(scale), scale)
    throw new Error(`An amount in ${of.currency} must look like ${example}.`)
  }
  return BigInt(whole + fraction.padEnd(scale, '0'))
}

/** The limit of a mandate or rule.
 * @param {{ max?: string, per?: string, currency?: string, scale?: number }} limit */
export const limitText = (limit) => limit.max === undefined ? 'none'
  : limit.per === 'balance' ? `balance of ${money(limit.max, limit)}`
    : `${money(limit.max, limit)} ${limit.per === 'total' ? 'in total' : `per ${limit.per}`}`

/** `counted(2, 'key')` is `'2 keys'`. @param {number} count @param {string} noun */
export const counted = (count, noun) => `${grouped(count)} ${noun}${count === 1 ? '' : 's'}`

export const moment = (/** @type {string | null | undefined} */ time) =>
  time ? time.slice(0, 19).replace('T', ' ') : ''

/** @param {number} value @param {Record<string, number>} units from the largest to the smallest */
function inUnits(value, units) {
  const [unit, size] = Object.entries(units)
    .find(([, one], index, all) => Math.abs(value) >= 2 * one || index === all.length - 1) ?? []
  return `${Math.trunc(value / Number(size))} ${unit}`
}

export const duration = (/** @type {number} */ ms) =>
  inUnits(ms, { days: 864e5, hours: 36e5, min: 6e4, s: 1e3, ms: 1 })
export const bytes = (/** @type {number} */ count) =>
  inUnits(count, { TB: 2 ** 40, GB: 2 ** 30, MB: 2 ** 20 })
export const capital = (/** @type {string} */ text) => text.charAt(0).toUpperCase() + text.slice(1)

/** Why a payment was refused, with amounts in major units. @param {Payment} payment */
export function reason({ error, total: exact, hold_end: end }) {
  if (error?.data.recorded === false) {
    return `${error.message}. This is not final: the same payment may have posted since`
  }
  if (end) return `the hold had ended: ${end}`
  if (!error || error.data.needed === undefined || error.data.available === undefined) {
    return error?.message ?? ''
  }
  const { code, available, needed, rule, mandate, account, sweep } = error.data
  const cause = rule ? ` (rule ${rule})` : mandate ? ` (mandate ${mandate})`
    : account && !sweep ? ` (account ${account})` : ''
  const title = `${code.replaceAll('_', ' ')}${cause}`
  if (sweep && !exact) return `${title}: nothing was available to sweep`
  const what = sweep ? 'available in all sources' : code === 'insufficient_funds' ? 'available'
    : code === 'limit_exceeded' ? 'left of the limit'
      : code === 'exceeds_original' ? 'left of the original' : 'possible'
  return `${title}: ${money(available, error.data)} was ${what}, and `
    + `${money(needed, error.data)} was needed`
}
