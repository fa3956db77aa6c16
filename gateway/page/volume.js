// The volume of each day: the difference between the ledger's totals at two midnights.
import { read, session, sleep } from './api.js'
import { booksZone, loadBooks } from './books.js'
import { dayOf, ledger, midnight } from './calendar.js'
import { facts, failure, make, note, table, update } from './dom.js'
import { money } from './format.js'
/** @import { Results } from './types.js' */

const VOLUME_DAYS = 30 // before today
const VOLUME_POLL_MS = 2000
const VOLUME_CURRENCIES_MAX = 100
const VOLUME_CHARTS_MAX = 4 // the table has the other currencies too

/** The last of `sums` is today's, as is the last of `days`.
 * @typedef {{ currency: string, scale: number, sums: bigint[] }} Volume
 * @typedef {{ day: string, href: string }[]} Days */

const dayBefore = (/** @type {string} */ day, /** @type {number} */ days) =>
  new Date(Date.parse(day) - days * 864e5).toISOString().slice(0, 10)

/** Returns a function that reads the volumes. A total of a time that the ledger has passed never
 * changes, so it is read only once. @param {string} zone */
function volumeReader(zone) {
  /** By day and currency. @type {Map<string, Map<string, string | undefined>>} */
  const opening = new Map()
  let lastSeq = 0
  /** @param {string} day @param {object} [mode] */
  const totalsAt = (day, mode) =>
    read('ledger.totals', { before: midnight(day, zone), limit: VOLUME_CURRENCIES_MAX, ...mode })
  const sumsOf = (/** @type {Results['ledger.totals']} */ { totals }) =>
    new Map(totals.map((one) => [one.currency, one.posted_before]))

  return async () => {
    const asked = dayOf(zone, 0)
    let page = await totalsAt(asked)
    if (page.seq < lastSeq) opening.clear() // after a restore
    lastSeq = page.seq
    ledger.ms = Date.parse(page.time)
    const day = dayOf(zone, 0)
    if (day !== asked) page = await totalsAt(day, { stale: null, min_seq: page.seq })
    const days = Array.from({ length: VOLUME_DAYS + 1 },
      (_, at) => dayBefore(day, VOLUME_DAYS - at))
    const starts = await Promise.all(days.map(async (one) => {
      const known = opening.get(one)
      if (known) return known
      const isAhead = Date.parse(midnight(one, zone)) > Date.parse(page.time)
      if (one === day || isAhead) return sumsOf(page)
      const sums = sumsOf(await totalsAt(one, { stale: null, min_seq: page.seq }))
      opening.set(one, sums)
      return sums
    }))
    const volumes = page.totals.map(({ currency, scale, debits_posted: now }) => {
      const ends = [...starts.map((sums) => sums.get(currency) ?? '0'), now].map(BigInt)
      return { currency, scale, sums: days.map((_, at) => ends[at + 1] - ends[at]) }
    })
    return { volumes: volumes.filter(({ sums }) => sums.some(Boolean)), isCut: page.cursor !== null,
      days: days.map((one) => ({ day: one, href:
        `#payments?${new URLSearchParams({ status: 'posted', from: one, to: one, tz: zone })}` })) }
  }
}

/** The bars stay in place when the figures change, so that no click is lost. */
function volumeChart() {
  const [figures, axis] = [make('div', ''), make('div', 'x')]
  const bars = Array.from({ length: VOLUME_DAYS + 1 }, () => make('a', { tabIndex: -1 }))
  const plot = make('div', { className: 'bars', ariaHidden: 'true' }, ...bars)
  let pointed = -1
  /** @param {Volume} volume @param {Days} days */
  function draw(volume, days) {
    const { sums } = volume
    const top = sums.reduce((most, sum) => sum > most ? sum : most)
    update(figures, facts('figures', { Today: money(sums[VOLUME_DAYS], volume),
      [`Previous ${VOLUME_DAYS} days`]:
        money(sums.slice(0, -1).reduce((all, sum) => all + sum), volume) }))
    for (const [index, sum] of sums.entries()) {
      bars[index].href = days[index].href
      bars[index].style.setProperty('--height', sum ? `max(2px, ${100n * sum / top}%)` : '0px')
    }
    update(axis, ...pointed >= 0
      ? [make('strong', '', `${days[pointed].day}: ${money(sums[pointed], volume)}`)]
      : [days[0].day, `Tallest bar: ${money(top, volume)}`, 'Today']
        .map((text) => make('span', '', text)))
    plot.onpointerover = plot.onpointerleave = ({ target }) => {
      pointed = bars.findIndex((bar) => bar === target)
      draw(volume, days)
    }
  }
  return { draw, element: make('div', 'card', figures, plot, axis) }
}

/** Today's figure of a currency with a chart is left out, because a table that keeps changing loses
 * clicks. @param {Volume[]} volumes @param {Days} days */
const volumeRows = (volumes, days) => days.map(({ day, href }, at) => volumes
  .filter(({ sums }, place) => place < VOLUME_CHARTS_MAX ? at < VOLUME_DAYS : sums[at] > 0n)
  .map((volume) => [make('a', { href }, day), money(volume.sums[at], volume)])).reverse().flat()

/** @param {AbortSignal} signal */
export function volumeSection(signal) {
  if (!session.full) {
    return make('p', 'about', 'The daily volume needs read access to all accounts.')
  }
  const [cards, about, rows] = ['cards', 'about', ''].map((one) => make('div', one))
  const state = make('div', '', make('p', 'note loading', 'Loading\u2026'))
  const list = make('details', { id: 'days', hidden: true },
    make('summary', '', 'Volume of each day'), rows)
  /** @type {ReturnType<typeof volumeChart>[]} */
  const charts = []
  /** @type {ReturnType<typeof volumeReader> | null} */
  let reader = null

  async function draw() {
    if (!reader) await loadBooks()
    reader ??= volumeReader(booksZone())
    const { volumes, days, isCut } = await reader()
    const charted = volumes.slice(0, VOLUME_CHARTS_MAX)
    for (const { element } of charts.splice(charted.length)) element.remove()
    for (const [place, volume] of charted.entries()) {
      if (!charts[place]) cards.append((charts[place] = volumeChart()).element)
      charts[place].draw(volume, days)
    }
    update(about, `The sum of all posted legs, refunds included, by ledger time in ${booksZone()}.`,
      volumes.length > charted.length && ' The table has the other currencies.',
      isCut && ` Only the first ${VOLUME_CURRENCIES_MAX} currencies are included.`)
    update(rows, table('Day|=Volume', volumeRows(volumes, days)))
    list.hidden = volumes.length === 0
    update(state,
      list.hidden && note(`No money moved today or in the previous ${VOLUME_DAYS} days.`))
  }

  async function follow() {
    for (; !signal.aborted; await sleep(VOLUME_POLL_MS)) {
      if (reader && document.hidden) continue
      await draw().catch((error) => update(state, charts.length > 0
        && make('p', 'alert warn', 'These figures may be out of date.'), failure(error)))
    }
  }
  follow()
  return make('section', { id: 'volume' }, make('h2', '', 'Volume'), cards, state, about, list)
}
