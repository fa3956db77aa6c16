// The console's frame: routes, login and the health sentence.
import { accessView } from './access.js'
import { accountsView, accountView } from './accounts.js'
import { SILENT, codeOf, identify, read, request, session, sleep } from './api.js'
import { forgetBooks } from './books.js'
import { clusterView, problemItem, problemsOf, record, samples, selfOf } from './cluster.js'
import { byId, failure, heading, make, note, update } from './dom.js'
import { financeView } from './finance.js'
import { fitNames } from './fit.js'
import { capital, doubtScales, duration, moment } from './format.js'
import { paymentsView } from './journal.js'
import { paymentView } from './order.js'
import { allTotals, overview } from './overview.js'
import { holds, pending, refusals } from './payments.js'
import { changePlace, forgetPlaces, returnToPlace } from './place.js'
import { searchView } from './search.js'
/** @import { Child, Route, Status } from './types.js' */

const SILENCE_MS_MAX = 3000 // then the page no longer vouches for what it shows
const POLL_MS = 1000
const POLL_RESTRICTED_MS = 5000 // such a user may have only one request per second
const ADDRESS_LENGTH_MAX = 4096 // more than the search field can fill
const LIVE_VIEWS = ['overview', 'cluster'] // the others say when they were read

/** @param {string} title @param {string} about @param {(signal: AbortSignal) => Node} list */
const listView = (title, about, list) => async (/** @type {Route} */ { signal }) =>
  [heading(title), make('p', 'about', about), list(signal)]

/** @type {Record<string, (route: Route) => Promise<Child[]>>} */
const views = { overview, accounts: accountsView, account: accountView, payment: paymentView,
  payments: paymentsView, search: searchView, finance: financeView, access: accessView,
  cluster: clusterView,
  holds: listView('Open holds', 'Money that is reserved, with the next expiry first.', holds),
  approvals: listView('Waiting for approval', 'Not paid yet, with the next deadline first.',
    pending),
  refused: listView('Refused payments', 'The newest come first.', refusals),
  totals: listView('Totals', 'The trial balance of each currency.', allTotals) }

let leaving = new AbortController()
/** `path` is the address without its query. A view that is not `sound` was read while the node was
 * silent or behind, and is read again when the node recovers. */
const shown = { path: /** @type {string | null} */ (null), sound: false }
/** `ledger` changes if the node may hold another ledger. `isOpen` means that keys are optional. */
const health = { known: false, well: false, ledger: '', isOpen: false }

/** Shows the view that the address names. @param {Event} [navigation] */
async function route(navigation) {
  leaving.abort()
  if (!health.known) return
  const { signal } = leaving = new AbortController()
  const [, path, name, id = '', query] = /^#?(([^/?]*)(?:\/([^?]*))?)\??(.*)$/s.exec(location.hash)
    ?? []
  const [view, same, main] = [name || 'overview', path === shown.path, byId('view')]
  const focused = document.activeElement?.id ?? ''
  const [isReturn, readAt] = [changePlace(main), new Date().toISOString()]
  Object.assign(shown, { path, sound: health.well })
  doubtScales()
  for (const one of byId('menu').querySelectorAll('a')) {
    one.ariaCurrent = `${[`#${view}`, `#${view}s`].includes(one.hash)}`
  }
  main.style.minHeight = same ? `${main.offsetHeight}px` : '' // keeps the scroll position
  if (!same) update(main, make('p', 'note loading', 'Loading\u2026'))
  const known = Object.hasOwn(views, view) && location.hash.length <= ADDRESS_LENGTH_MAX
  const children = await (async () => known
    ? views[view]({ id: decodeURIComponent(id), query: new URLSearchParams(query), signal })
    : [heading('Not found'), note('The console has no such page.')])().catch((error) =>
    codeOf(error) === 'not_found' ? [heading('Not found'), note(`There is no such ${view}`
      + (session.full ? '.' : ', or your API key may not see it.'))]
      : codeOf(error) === 'id_invalid' || error instanceof URIError
        ? [heading('Not found'), note('The id in this address is invalid. Is the link complete?')]
        : [heading(capital(view)), failure(error),
          make('button', { onclick: route }, 'Try again')])
  if (signal.aborted) return
  main.replaceChildren(...make('div', '', ...children).childNodes)
  showTitle()
  byId('read').hidden = session.full && LIVE_VIEWS.includes(view)
  update(byId('read-at'), `Page read at ${moment(readAt)} UTC`)
  if (isReturn) returnToPlace(main, signal)
  if (!navigation) return
  const target = (same && main.querySelector(`[id="${focused}"]`)) || main.querySelector('h1')
  if (target instanceof HTMLElement) target.focus({ preventScroll: true })
  if (!same && !isReturn) scrollTo(0, 0)
}

function showTitle() {
  document.title = (/warn|bad/.test(byId('health').className) ? '! ' : '')
    + [byId('view').querySelector('h1')?.textContent, byId('cluster').textContent, 'payledger']
      .filter(Boolean).join(' \u00b7 ')
}

/** @param {string} look @param {string} sentence @param {Child[]} items */
function showHealth(look, sentence, items = [], silent = false) {
  byId('health').className = look
  update(byId('summary'), sentence)
  update(byId('problems'), ...items)
  document.body.classList.toggle('old', silent)
  showTitle()
}

/** A restore gives a cluster another id, but a development node can start empty with the same.
 * @param {Status | null} status */
const ledgerOf = (status) => !status ? ''
  : `${status.cluster_id} ${status.cluster === 'dev' && selfOf(status)?.started}`

/** Why the node is not ready. A status says so itself, and then cannot contradict its summary.
 * @param {Status | null} status */
async function unreadiness(status) {
  if (status) return !status.ready && `not ready: ${status.reason}`
  const response = await request('/readyz')
  return response.status === 503 && response.text.trim()
}

/** Reads the cluster's status, which also shows what the key may see and that it is still valid.
 * @param {AbortSignal} signal */
async function check(signal) {
  const status = await read('cluster.status', { stale: undefined }).catch((error) => {
    if (codeOf(error) !== 'not_allowed') throw error
    return null
  })
  const unready = await unreadiness(status)
  if (status) await record(status)
  else samples.length = 0
  if (signal.aborted) return
  const behind = (status && selfOf(status)?.behind_seconds) ?? 0
  const why = unready || (behind > 1 && `${duration(1000 * behind)} behind the leader`)
  update(byId('doubt'), why && `This page may be out of date, because this node is ${why}.`)
  update(byId('cluster'), status?.cluster)
  byId('dev').hidden = status?.cluster !== 'dev'
  update(byId('node'), status && `Node ${status.node}, version ${status.version}`)
  if (!status) showHealth('', 'You see your own accounts and payments.')
  else {
    const problems = problemsOf(status)
    const isAtRisk = problems.length > 0 || (status.members > 1 && status.spare === 0)
    showHealth(!status.payments_accepted ? 'bad' : isAtRisk ? 'warn' : 'good',
      status.summary, problems.map(problemItem))
  }
  if (health.ledger !== ledgerOf(status)) shown.sound = false
  // Reading the view again would close a dialog, and with it the warning of an unknown outcome.
  const again = !health.known || session.full !== Boolean(status)
    || (!why && !shown.sound && !document.querySelector('dialog'))
  session.full = Boolean(status)
  Object.assign(health, { known: true, well: !why, ledger: ledgerOf(status),
    isOpen: status ? !status.closed : health.isOpen })
  if (again) route()
}

let watching = new AbortController()

/** Starts again with a key, or with none. Nothing that an earlier key saw stays on the page.
 * @param {string} key @param {string} [prompt] shows the login form instead of the console */
async function start(key, prompt) {
  watching.abort()
  leaving.abort()
  const { signal } = watching = new AbortController()
  session.key = key
  try {
    if (key) sessionStorage.setItem('key', key)
    else sessionStorage.removeItem('key')
  } catch { /* The browser blocks storage, so the login lasts until the next reload. */ }
  health.known = false
  forgetBooks()
  forgetPlaces()
  samples.length = 0
  for (const id of ['view', 'doubt', 'cluster', 'node', 'user', 'notice']) update(byId(id))
  showHealth('', 'Connecting\u2026')
  byId('console').hidden = Boolean(prompt)
  byId('login').hidden = !prompt
  byId('logout').hidden = !key
  byId('identify').hidden = Boolean(key)
  byId('anonymous').hidden = !health.isOpen
  byId('read').hidden = true
  byId('wanted').value = ''
  update(byId('prompt'), prompt)
  if (prompt) return byId('key').focus()
  session.identity = identify()
  session.identity.then((me) =>
    me?.user && !signal.aborted && update(byId('user'), `${me.user} (${me.role})`))
  const fail = (/** @type {Error} */ error) => {
    if (signal.aborted) return
    health.well = false
    showHealth('bad', error.message, [], true)
  }
  while (!signal.aborted) {
    const silence = setTimeout(fail, SILENCE_MS_MAX, new Error(SILENT))
    await check(signal).catch(fail)
    clearTimeout(silence)
    await sleep(health.known && !session.full ? POLL_RESTRICTED_MS : POLL_MS)
  }
}

session.addEventListener('rejected', () => byId('login').hidden && start('', session.key
  ? 'This API key is unknown, revoked or expired, or its user is frozen. Log in with another.'
  : 'Log in with your API key to see this ledger.'))
byId('logout').onclick = () => {
  history.replaceState(null, '', location.pathname) // the address has the last search or customer
  start('', 'You have logged out.')
}
byId('identify').onclick = () => start('', 'Log in with your API key to act in your own name.')
byId('anonymous').onclick = () => start('')
byId('refresh').onclick = () => route()
byId('login').onsubmit = (event) => {
  event.preventDefault()
  const key = byId('key').value.trim()
  byId('key').value = ''
  if (/^plk1_[\w-]{43}$/.test(key)) start(key)
  else update(byId('prompt'), 'An API key is plk1_ followed by 43 characters.')
}
byId('find').onsubmit = (event) => {
  event.preventDefault()
  const [input, before] = [byId('wanted'), location.hash]
  const q = input.value.trim()
  input.value = ''
  if (q.includes('plk1_')) { // it would be stored in the address and the history
    leaving.abort()
    return update(byId('view'), failure(new Error('That looks like an API key. Keep it secret.')))
  }
  if (q) location.hash = `#search?${new URLSearchParams({ q })}`
  if (q && location.hash === before) route(event)
}
// An onclick handler that returns false would cancel the link.
byId('menu').addEventListener('click', (event) => {
  if (!(event.target instanceof HTMLAnchorElement)) return
  byId('unfold').ariaExpanded = 'false'
  if (event.target.hash === location.hash) route(event)
})
byId('unfold').onclick = () => {
  byId('unfold').ariaExpanded = `${byId('unfold').ariaExpanded !== 'true'}`
}
history.scrollRestoration = 'manual'
fitNames(byId('view'))
byId('skip').onclick = () => byId('view').querySelector('h1')?.focus()
addEventListener('hashchange', (event) => {
  update(byId('notice'))
  route(event)
})
session.addEventListener('changed', route)
try {
  session.key = sessionStorage.getItem('key') ?? ''
} catch { /* The browser blocks storage. */ }
start(session.key)
