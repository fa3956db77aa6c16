// The first view: the daily volume, the totals and the newest payments.
import { read, session, sleep } from './api.js'
import { accounts } from './accounts.js'
import { watch } from './cluster.js'
import { badge, failure, heading, make, note, paged, section, table, update } from './dom.js'
import { followPayments } from './feed.js'
import { grouped, money } from './format.js'
import { PAYMENT_HEADS, paymentRows } from './payments.js'
import { volumeSection } from './volume.js'
/** @import { Results, Route } from './types.js' */

const REDRAW_MS = 500
const OVERVIEW_ROWS = 5 // of totals, or of a restricted user's accounts
const TOTALS = { heads: 'Currency|Books|>Accounts|>Held now|>Posted debits|=Posted credits',
  empty: 'The ledger is empty. Start with payledger currency create EUR 2.',
  rows: (/** @type {Results['ledger.totals']} */ page) => page.totals.map((one) => [one.currency,
    one.debits_posted === one.credits_posted && one.debits_held === one.credits_held
      ? badge('balanced', 'good') : badge('NOT BALANCED', 'bad'), grouped(one.accounts),
    ...[one.debits_held, one.debits_posted, one.credits_posted].map((sum) => money(sum, one))]) }

export const allTotals = (/** @type {AbortSignal} */ signal) =>
  paged('ledger.totals', {}, signal, TOTALS)

/** @param {AbortSignal} signal */
function totals(signal) {
  const list = make('div', { id: 'totals' }, make('p', 'note loading', 'Loading\u2026'))
  const all = make('a', { href: '#totals', hidden: true }, 'All currencies')
  watch(signal, () => read('ledger.totals', { limit: OVERVIEW_ROWS }).then((page) => {
    update(list, page.totals.length ? table(TOTALS.heads, TOTALS.rows(page)) : note(TOTALS.empty))
    all.hidden = page.cursor === null
  }, (error) => update(list, failure(error))))
  return section('Totals since the start', list, all)
}

/** The list stands still while someone points at it or uses it. @param {AbortSignal} signal */
function newestPayments(signal) {
  const feed = followPayments(signal)
  const list = make('div', { id: 'newest' }, make('p', 'note loading', 'Loading\u2026'))
  const state = make('span', { id: 'feed' })
  let [stopped, shown] = [false, feed.events]
  const button = make('button', { id: 'pause', onclick: () => {
    stopped = !stopped
    update(button, stopped ? 'Resume' : 'Pause')
  } }, 'Pause')
  const paused = () => stopped
    || list.querySelector(matchMedia('(hover: hover)').matches ? 'tbody:hover, :focus' : ':focus')
  async function redraw() {
    for (; !signal.aborted; await sleep(REDRAW_MS)) {
      const { events } = feed
      update(state, paused() ? badge('Paused') : badge(feed.state, feed.state.split(' ')[0]))
      if (paused() || !events || events === shown) continue
      await paymentRows(events).then((rows) => {
        if (paused()) return
        update(list, rows.length > 0 ? table(PAYMENT_HEADS, rows)
          : note('No recent payments. New ones appear here as they happen.'))
        shown = events
      }, (error) => update(list, failure(error)))
    }
  }
  redraw()
  return make('section', '', make('div', 'bar', make('h2', '', 'Newest payments'), state, button),
    list)
}

/** @param {Route} route */
export const overview = async ({ signal }) => [heading('Overview'), volumeSection(signal),
  session.full ? totals(signal)
    : section('Your accounts', accounts(signal, '', { limit: OVERVIEW_ROWS })),
  newestPayments(signal)]
