// Dates and times in a chosen time zone, and the forms that choose them.
import { read } from './api.js'
import { byId, link, make } from './dom.js'

const DATES = { min: '1970-01-01', max: '2260-12-31' }
const OFFSET_SECONDS_MAX = 16 * 3600 // more than that of any zone
/** @type {Map<string, Intl.DateTimeFormat>} */
const clocks = new Map()

/** The ledger's time when it was last read. */
export const ledger = { ms: 0 }
/** The ledger's time stands still while it is idle, and a test clock can be ahead. */
export const present = () => new Date(Math.max(Date.now(), ledger.ms)).toISOString()

/** The zone's offset from UTC in ms. @param {number} ms @param {string} timeZone */
function offsetAt(ms, timeZone) {
  if (timeZone === 'UTC') return 0
  const clock = clocks.get(timeZone)
    ?? new Intl.DateTimeFormat('en', { timeZone, timeZoneName: 'longOffset' })
  clocks.set(timeZone, clock)
  const [, sign = '+', hours = 0, minutes = 0, seconds = 0]
    = /GMT([+-])(\d+):(\d+)(?::(\d+))?/.exec(clock.format(ms)) ?? []
  return Number(`${sign}1000`) * (3600 * +hours + 60 * +minutes + +seconds)
}

/** Whether this browser knows the zone. @param {string} zone */
export function isZone(zone) {
  try {
    return Number.isFinite(offsetAt(0, zone))
  } catch {
    return false
  }
}

/** The address's time zone. @param {URLSearchParams} query */
export function zoneOf(query) {
  const zone = query.get('tz') || 'UTC'
  if (!isZone(zone)) throw new Error('The time zone must be a name such as Europe/Berlin.')
  return zone
}

/** Rewrites a time of the protocol with the zone's offset. @param {string} time */
export function zoned(time, zone = 'UTC') {
  if (zone === 'UTC') return time
  const ms = Date.parse(`${time.slice(0, 19)}Z`)
  const offset = offsetAt(ms, zone)
  return `${new Date(ms + offset).toISOString().slice(0, 19)}${time.slice(19, -1)}`
    + `${offset < 0 ? '-' : '+'}${new Date(Math.abs(offset)).toISOString().slice(11, 16)}`
}

/** The first moment of the day `days` after `date`. Where the clocks change at midnight, that is
 * not 00:00, so this searches for it. @param {string} date such as 2026-12-31 */
export function midnight(date, zone = 'UTC', days = 0) {
  const utc = new Date(`${date}T00:00:00Z`)
  if (utc.toJSON()?.slice(0, 10) !== date) throw new Error('A date must look like 2026-12-31.')
  if (date < DATES.min || date > DATES.max) throw new Error(`The date ${date} is out of range.`)
  const wanted = +utc / 1000 + days * 86400
  let [before, within] = [wanted - OFFSET_SECONDS_MAX, wanted + OFFSET_SECONDS_MAX]
  while (within - before > 1) {
    const middle = Math.floor((before + within) / 2)
    if (middle + offsetAt(1000 * middle, zone) / 1000 < wanted) before = middle
    else within = middle
  }
  return new Date(1000 * Math.max(0, within)).toISOString()
}

/** A day relative to the current month in the zone. Day 0 is the last of the month before.
 * @param {string} zone @param {number} months @param {number} [date] the default is today's */
export function dayOf(zone, months, date) {
  const [year, month, today] = zoned(present(), zone).split(/[-T]/).map(Number)
  return new Date(Date.UTC(year, month - 1 + months, date ?? today)).toISOString().slice(0, 10)
}

/** @param {string} id @param {string} value */
export const dateInput = (id, value) => make('input', { id, type: 'date', value, ...DATES })

/** @param {string} zone */
export const zoneSelect = (zone) => make('select', { id: 'zone', ariaLabel: 'Time zone' },
  ...[...new Set(['UTC', zone, Intl.DateTimeFormat().resolvedOptions().timeZone,
    ...Intl.supportedValuesOf('timeZone')])]
    .map((value) => make('option', { value, selected: value === zone }, value)))

/** Returns a function that gives the address of `path` with some parameters changed.
 * @param {string} path @param {URLSearchParams} query */
export const addresses = (path, query) => (/** @type {Record<string, string>} */ changes) =>
  `#${path}?${new URLSearchParams(Object.entries({ ...Object.fromEntries(query), ...changes })
    .filter(([name, value]) => value && !(name === 'tz' && value === 'UTC' && !query.has('tz'))))}`

/** The fields of the view's form, as parameters. An API key must not get into an address. */
export const typedFields = () => Object.fromEntries(
  [...byId('view').querySelector('form')?.querySelectorAll('input, select') ?? []]
    .map(({ id }) => [id === 'zone' ? 'tz' : id, byId(id).value.trim()])
    .filter(([, value]) => !value.includes('plk1_')))

/** Links that each set some parameters, and keep what was typed.
 * @param {string} label @param {URLSearchParams} query
 * @param {ReturnType<typeof addresses>} address
 * @param {Record<string, Record<string, string>>} options */
export const choices = (label, query, address, options) =>
  make('nav', { className: 'choices', ariaLabel: label }, ...Object.entries(options)
    .map(([name, changes]) => make('a', { id: `choice-${name.replaceAll(' ', '-')}`,
      onclick: ({ target }) => {
        Object.assign(target ?? {}, { href: address({ ...typedFields(), ...changes }) })
      },
      href: address(changes), ariaCurrent: `${Object.entries(changes)
        .every(([key, value]) => (query.get(key) ?? '') === value)}` }, name)))

/** A link to an account's statement in the same view. @param {string} id
 * @param {URLSearchParams} query @param {Record<string, string>} [days] `from` and `to` */
export const statementLink = (id, query, days) => Object.assign(link('account', id), {
  href: addresses(`account/${id}`, new URLSearchParams([...query].filter(([name]) =>
    ['by', 'tz', 'from', 'to', 'known'].includes(name))))({ tab: 'statement', ...days }) })

export const byEffective = (/** @type {URLSearchParams} */ query) => query.get('by') === 'effective'
/** The last day whose payments a report by effective time includes, if the user chose one.
 * @param {URLSearchParams} query */
export const knownOn = (query) => (byEffective(query) && query.get('known')) || ''
export const knownWarning = (/** @type {string} */ day) =>
  make('p', 'alert warn', `Payments after ${day} are left out.`)
/** @param {URLSearchParams} query @param {ReturnType<typeof addresses>} address */
export const timeSwitch = (query, address) => choices('Date payments by', query, address,
  { 'Ledger time': { by: query.get('by') ? 'ledger' : '' }, 'Effective time': { by: 'effective' } })

/** Says whether a report by effective time can still change. Call it first, and then read the
 * report without `stale`, so that the report is no older than the close.
 * @param {string} before the end of the period @param {string} zone */
export async function periodState(before, zone) {
  const { closed_before: closed, date_expiries: dated } = await read('period.get', {})
  if (closed && Date.parse(closed) >= Date.parse(before)) {
    return make('p', 'alert good', 'This period is closed.')
  }
  return make('p', 'alert warn', 'This period is still open, so late payments can change these '
    + 'figures.', closed && ` The books are closed before ${zoned(closed, zone).slice(0, 16)
    .replace('T', ' ')} ${zone}.`, dated && ' Expiries are dated at the end of their credit, and '
    + 'the period cannot be closed until they have posted.')
}
