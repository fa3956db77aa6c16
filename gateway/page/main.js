// The console's frame: routes, login and the health sentence.
import { accessView } from './access.js'
import { accountsView, accountView } from './accounts.js'
import { SILENT, codeOf, identify, read, request, session, sleep } from './api.js'
import { forgetBooks } from './books.js'
import { clusterView, problems, record, samples, selfOf } from './cluster.js'
import { byId, failure, heading, make, note, update } from './dom.js'
import { financeView } from './finance.js'
import { fitNames } from './fit.js'
import { capital, duration } from './format.js'
import { paymentsView } from './journal.js'
import { paymentView } from './order.js'
import { allTotals, overview } from './overview.js'
import { holds, pending, refusals } from './payments.js'
import { searchView } from './search.js'
/** @import { Child, Route } from './types.js' */

const SILENCE_MS_MAX = 3000 // then the page no longer vouches for what it shows
const POLL_MS = 1000
const POLL_RESTRICTED_MS = 5000 // such a user may have only one request per second
const ADDRESS_LENGTH_MAX = 4096 // more than the search field can fill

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
const health = { known: false, well: false }

/** Shows the view that the address names. @param {Event} [navigation] */
async function route(navigation) {
  leaving.abort()
  if (!health.known) return
  const { signal } = leaving = new AbortController()
  const [, path, name, id = '', query] = /^#?(([^/?]*)(?:\/([^?]*))?)\??(.*)$/s.exec(location.hash)
    ?? []
  const [view, same, main] = [name || 'overview', path === shown.path, byId('view')]
  const focused = document.activeElement?.id ?? ''
  Object.assign(shown, { path, sound: health.well })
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
  if (!navigation) return
  const target = (same && main.querySelector(`[id="${focused}"]`)) || main.querySelector('h1')
  if (target instanceof HTMLElement) target.focus({ preventScroll: true })
  if (!same) scrollTo(0, 0)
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

/** Reads the cluster's status, which also shows what the key may see and that it is still valid.
 * @param {AbortSignal} signal */
async function check(signal) {
  const status = await read('cluster.status', { stale: undefined }).catch((error) => {
    if (codeOf(error) !== 'not_allowed') throw error
    return null
  })
  const ready = await request('/readyz')
  if (status) await record(status)
  else samples.length = 0
  if (signal.aborted) return
  const behind = (status && selfOf(status)?.behind_seconds) ?? 0
  const why = ready.status === 503 ? ready.text.trim()
    : behind > 1 && `${duration(1000 * behind)} behind the leader`
  update(byId('doubt'), why && `This page may be out of date, because this node is ${why}.`)
  update(byId('cluster'), status?.cluster)
  byId('dev').hidden = status?.cluster !== 'dev'
  update(byId('node'), status && `Node ${status.node}, version ${status.version}`)
  if (!status) showHealth('', 'You see your own accounts and payments.')
  else {
    showHealth(!status.payments_accepted ? 'bad' : status.problems.length > 0 ? 'warn' : 'good',
      status.summary, problems(status))
  }
  const again = !health.known || session.full !== Boolean(status) || (!why && !shown.sound)
  session.full = Boolean(status)
  Object.assign(health, { known: true, well: !why })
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
  samples.length = 0
  for (const id of ['view', 'doubt', 'cluster', 'node', 'user', 'notice']) update(byId(id))
  showHealth('', 'Connecting\u2026')
  byId('console').hidden = Boolean(prompt)
  byId('login').hidden = !prompt
  byId('logout').hidden = !key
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
byId('logout').onclick = () => start('', 'You have logged out.')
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
