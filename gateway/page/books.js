// The ledger's time zone, and the view of the books that stays while the user moves around.
import { read, sleep } from './api.js'
import { dayOf, isZone, ledger, zoned } from './calendar.js'
import { make } from './dom.js'
import { moment } from './format.js'

const SETTINGS_WAIT_MS = 1000 // then the node's own copy must do, because there may be no quorum

/** `kept` has the user's choice of `by` and `tz`, and `finance` the last query of that page. */
const books = { zone: '', closed: '', kept: { by: '', tz: 'UTC' }, finance: '' }

/** The zone in which the books' days begin, as far as this browser knows it. */
export const booksZone = () => books.zone && isZone(books.zone) ? books.zone : 'UTC'

export function forgetBooks(zone = '') {
  Object.assign(books, { zone, finance: '',
    kept: { by: 'effective', tz: zone && isZone(zone) ? zone : 'UTC' } })
}

export async function loadBooks() {
  const fresh = await Promise.race([read('period.get', { stale: null }).catch(() => null),
    sleep(SETTINGS_WAIT_MS).then(() => null)])
  const { zone = '', closed_before: closed, time } = fresh ?? await read('period.get', {})
  ledger.ms = Date.parse(time)
  if (zone !== books.zone) forgetBooks(zone)
  books.closed = closed ?? ''
}

/** Completes the query and the address, so that a shared link shows the same figures.
 * @param {string} path @param {URLSearchParams} query @param {AbortSignal} signal */
export async function keepView(path, query, signal) {
  const { hash } = location
  await loadBooks()
  if (signal.aborted || location.hash !== hash) return
  const before = `${query}`
  if (hash === '#finance') {
    const last = books.finance || (books.zone && `period=${dayOf(books.kept.tz, 0).slice(0, 7)}`)
    for (const [name, value] of new URLSearchParams(last)) {
      if (!books.zone || !Object.hasOwn(books.kept, name)) query.set(name, value)
    }
  }
  if (books.zone) {
    const [by, tz] = [query.get('by') || books.kept.by, query.get('tz') || books.kept.tz]
    query.set('by', by)
    query.set('tz', tz)
    if (isZone(tz)) books.kept = { by, tz }
  } else if (query.get('period') && !query.get('by')) query.set('by', 'effective')
  if (path === 'finance' && isZone(query.get('tz') || 'UTC')) books.finance = `${query}`
  if (`${query}` !== before) history.replaceState(history.state, '', `#${path}?${query}`)
}

/** Warns if days in this zone are not those of the books. @param {string} zone */
export function zoneWarning(zone) {
  if (books.zone && zone !== books.zone) {
    return make('p', 'alert warn', `These dates are in ${zone}, but the books are kept in `
      + `${books.zone}${isZone(books.zone) ? '' : ', which this browser does not know'}.`)
  }
  const dayAt = (/** @type {number} */ ms) =>
    zoned(new Date(Date.parse(books.closed) + ms).toISOString(), zone).slice(0, 10)
  return books.closed && dayAt(-1) === dayAt(0) && make('p', 'alert warn', 'The closed period '
    + `does not end at midnight in ${zone}. The books may be kept in another time zone.`)
}

/** A payment's business date as an entry for `facts`. @param {{ effective_at?: string }} payment */
export const effectiveFact = ({ effective_at: time }) =>
  ({ [`Effective (${books.kept.tz})`]: time && moment(zoned(time, books.kept.tz)) })

/** The same as one line, or nothing. @param {{ effective_at?: string }} payment */
export const effectiveLine = ({ effective_at: time }) => time
  && make('small', '', `effective ${zoned(time, books.kept.tz).slice(0, 10)} ${books.kept.tz}`)
