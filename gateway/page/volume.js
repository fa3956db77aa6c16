// The volume of each day. The ledger keeps past balances but no past turnover, so this adds up the
// posted payments, newest first and within bounds. A day that is not complete is marked.
import { codeOf, read, session, sleep } from './api.js'
import { booksZone, loadBooks } from './books.js'
import { midnight, zoned } from './calendar.js'
import { failure, make, note, table, update } from './dom.js'
import { counted, grouped, learnScales, moment, money } from './format.js'
/** @import { Payment } from './types.js' */

const VOLUME_DAYS = 30 // before today
const VOLUME_PAGES_MAX = 100 // of 256 KiB, at first and for each press of the button
const VOLUME_PAGES_RESTRICTED_MAX = 20 // such a user may have a rate limit
const VOLUME_POLL_MS = 5000
const VOLUME_POLL_PAGES_MAX = 4 // beyond this, following would be work in proportion to the load
const VOLUME_CHARTS_MAX = 4 // the table has all currencies
const POSTED = { types: ['payment.posted'], limit: 1000 }

/** @typedef {{ sum: bigint, refunds: bigint, count: number }} Volume */
const NO_VOLUME = { sum: 0n, refunds: 0n, count: 0 }
const localDay = (/** @type {string} */ time, /** @type {string} */ zone) =>
  zoned(time, zone).slice(0, 10)
const dayBefore = (/** @type {string} */ day, /** @type {number} */ days) =>
  new Date(Date.parse(day) - days * 864e5).toISOString().slice(0, 10)
/** The ledger's time stands still while it is idle. @param {string} time */
const nowOr = (time) => new Date(Math.max(Date.now(), Date.parse(time))).toISOString()

/** `older` and `newer` are the params that continue the two scans, which start at one seq. All
 * payments after `since` and before `until` are counted. @param {string} zone */
async function newTally(zone) {
  const { seq, time } = await read('account.list', { limit: 1 })
  const now = nowOr(time)
  const from = midnight(dayBefore(localDay(now, zone), VOLUME_DAYS), zone)
  return { zone, login: session.full && session.identity, now, since: now, until: now,
    behind: false, older: /** @type {object | null} */ ({ order: 'newest', from, to: seq }),
    newer: /** @type {object} */ ({ from: seq }),
    volumes: /** @type {Map<string, Map<string, Volume>>} by currency and day */ (new Map()) }
}
/** @typedef {Awaited<ReturnType<typeof newTally>>} Tally */
/** Kept from one visit of the overview to the next. @type {Tally | null} */
let lastTally = null

/** A restricted key sees a leg's balance only for its own accounts, and counts only such legs.
 * @param {Tally} tally @param {Payment} payment */
function addPayment({ volumes, zone }, { legs, time, kind }) {
  const [day, seen] = [localDay(time, zone), new Set()]
  for (const { currency = '', amount, debit_balance: debit, credit_balance: credit } of legs) {
    if (amount === '0' || !(session.full || debit || credit)) continue
    const days = volumes.get(currency) ?? new Map()
    const { sum, refunds, count } = days.get(day) ?? NO_VOLUME
    volumes.set(currency, days.set(day, { sum: sum + BigInt(amount),
      refunds: refunds + (kind === 'refund' ? BigInt(amount) : 0n),
      count: count + Number(!seen.has(currency)) }))
    seen.add(currency)
  }
}

/** Adds one page, and returns whether there are more.
 * @param {Tally} tally @param {'older' | 'newer'} way @param {AbortSignal} signal */
async function addPage(tally, way, signal) {
  const { events, cursor, end, time } = await read('event.list', { ...POSTED, ...tally[way] })
  await learnScales(events)
  signal.throwIfAborted() // the next visit may be reading the same page
  for (const event of events) addPayment(tally, event)
  const last = events.at(-1)?.time
  if (way === 'older') {
    tally.older = cursor ? { ...tally.older, cursor } : null
    tally.since = last ?? tally.since
    return cursor !== null
  }
  const now = nowOr(time)
  Object.assign(tally, { newer: { cursor }, now, behind: !end,
    until: end ? now : last ?? tally.until })
  return !end
}

/** Today and the days before it, oldest first. @param {Tally} tally */
function tallyDays({ zone, now, older, since, behind, until }) {
  const [today, first, last] = [now, since, until].map((time) => localDay(time, zone))
  return Array.from({ length: VOLUME_DAYS + 1 }, (_, index) => {
    const day = dayBefore(today, VOLUME_DAYS - index)
    return { day, whole: (!older || day > first) && (!behind || day < last),
      href: `#payments?${new URLSearchParams({ status: 'posted', from: day, to: day, tz: zone })}` }
  })
}

/** @param {bigint} sum @param {string} currency @param {boolean} whole */
const volumeText = (sum, currency, whole) => whole ? money(sum, { currency })
  : sum > 0n ? `at least ${money(sum, { currency })}` : 'not added up'

/** The bars stay in place when the figures change, so that no click is lost.
 * @param {string} currency */
function volumeChart(currency) {
  const [figures, axis] = [make('dl', 'figures'), make('div', 'x')]
  const bars = Array.from({ length: VOLUME_DAYS + 1 }, () => make('a', { tabIndex: -1 }))
  const plot = make('div', { className: 'bars', ariaHidden: 'true' }, ...bars)
  let pointed = -1
  /** @param {Tally} tally */
  function draw(tally) {
    const days = tallyDays(tally)
      .map((one) => ({ ...one, ...tally.volumes.get(currency)?.get(one.day) ?? NO_VOLUME }))
    const top = days.reduce((most, { sum }) => sum > most ? sum : most, 0n)
    /** @param {string} name @param {typeof days} of */
    const figure = (name, of) => {
      const whole = of.every((one) => one.whole)
      return make('div', '', make('dt', '', name), make('dd', '',
        volumeText(of.reduce((sum, one) => sum + one.sum, 0n), currency, whole), whole
        && make('small', '', counted(of.reduce((count, one) => count + one.count, 0), 'payment'))))
    }
    update(figures, figure('Today', days.slice(-1)),
      figure(`Previous ${VOLUME_DAYS} days`, days.slice(0, -1)))
    for (const [index, { sum, whole, href }] of days.entries()) {
      Object.assign(bars[index], { href, className: whole ? '' : 'partial' })
      bars[index].style.setProperty('--height', sum ? `max(2px, ${100n * sum / top}%)` : '0px')
    }
    const at = days[pointed]
    update(axis, ...at
      ? [make('strong', '', `${at.day}: ${volumeText(at.sum, currency, at.whole)}`)]
      : [days[0].day, `Tallest bar: ${money(top, { currency })}`, 'Today']
        .map((text) => make('span', '', text)))
    plot.onpointerover = plot.onpointerleave = ({ target }) => {
      pointed = bars.findIndex((bar) => bar === target)
      draw(tally)
    }
  }
  return { draw, element: make('div', 'card', figures, plot, axis) }
}

/** The exact figures, newest first. Today's are left to the charts, because a table that keeps
 * changing loses clicks. @param {Tally} tally */
const volumeRows = (tally) => tallyDays(tally).reverse().flatMap(({ day, whole, href }, index) =>
  [...tally.volumes].flatMap(([currency, days], place) => {
    const { sum, refunds, count } = days.get(day) ?? NO_VOLUME
    const isCharted = place < VOLUME_CHARTS_MAX
    return (isCharted ? index === 0 : count === 0) ? [] : [[make('a', { href }, day),
      whole && grouped(count), whole && money(refunds, { currency }),
      volumeText(sum, currency, whole)]]
  }))

/** Says which payments are not counted. @param {Tally} tally */
const tallyGaps = ({ zone, older, since, behind, until }) => [
  older && `before ${moment(zoned(since, zone))}`, behind && `after ${moment(zoned(until, zone))}`]
  .filter(Boolean).join(' and ')

/** @param {AbortSignal} signal */
export function volumeSection(signal) {
  const [cards, about, state, rows] = ['cards', 'about', '', ''].map((one) => make('div', one))
  const days = make('details', { id: 'days', hidden: true },
    make('summary', '', 'Volume of each day'), rows)
  /** @type {Map<string, ReturnType<typeof volumeChart>>} */
  const charts = new Map()
  let [busy, due, isFirst] = [false, true, true]
  const more = make('button', { id: 'add-up', hidden: true, onclick: () => {
    due = true // during a poll, the next one does it
    refresh()
  } }, 'Add up more')

  /** @param {Tally} tally */
  function draw(tally) {
    for (const currency of [...tally.volumes.keys()].slice(0, VOLUME_CHARTS_MAX)) {
      const chart = charts.get(currency) ?? volumeChart(currency)
      if (!charts.has(currency)) cards.append(chart.element)
      charts.set(currency, chart)
      chart.draw(tally)
    }
    update(about, `The sum of all posted legs${session.full ? '' : ' from or to your accounts'}, `
      + `refunds included, by ledger time in ${tally.zone}.`,
    tally.volumes.size > VOLUME_CHARTS_MAX && ' The table has the other currencies.')
    update(rows, table('Day|>Payments|>Of which refunds|=Volume', volumeRows(tally)))
    days.hidden = charts.size === 0
  }

  /** @param {boolean} isAsked by the visit or the button, and not just by the clock */
  async function addUp(isAsked) {
    if (isAsked) await loadBooks()
    const zone = booksZone()
    // The accounts of a restricted key can change, so its sums are not kept between visits.
    if (lastTally?.zone !== zone || (isFirst && lastTally.login !== session.identity)
      || Boolean(lastTally.login) !== session.full) {
      const fresh = await newTally(zone)
      signal.throwIfAborted()
      lastTally = fresh
      charts.clear()
      update(cards)
    }
    const tally = lastTally
    isFirst = false
    let pages = !isAsked ? VOLUME_POLL_PAGES_MAX
      : session.full ? VOLUME_PAGES_MAX : VOLUME_PAGES_RESTRICTED_MAX
    if (isAsked) update(state, make('p', 'soft loading', 'Adding up\u2026'))
    if (isAsked || !tally.behind) while (await addPage(tally, 'newer', signal) && --pages > 0);
    else tally.now = nowOr(tally.now)
    for (draw(tally); isAsked && tally.older && pages > 0; pages--) {
      await addPage(tally, 'older', signal)
      draw(tally)
    }
    const gaps = tallyGaps(tally)
    update(state, gaps ? make('p', 'alert warn', `Payments ${gaps} are not added up yet.`)
      : charts.size === 0 && note(`No money moved today or in the previous ${VOLUME_DAYS} days.`))
    more.hidden = !gaps
  }

  async function refresh() {
    if (busy) return
    const isAsked = more.disabled = due
    busy = true
    due = false
    await addUp(isAsked).catch((error) => {
      due ||= isAsked
      if (codeOf(error) === 'cursor_foreign') [lastTally, due] = [null, true] // after a restore
      update(state, make('p', 'alert warn', 'These figures may be out of date.'), failure(error))
    })
    busy = more.disabled = false
  }

  (async () => {
    for (; !signal.aborted; await sleep(VOLUME_POLL_MS)) {
      if (due || !document.hidden) await refresh()
    }
  })()
  return make('section', { id: 'volume' }, make('h2', '', 'Volume'),
    cards, state, more, about, days)
}
