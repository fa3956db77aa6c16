// The list of accounts, and the page of one account.
import { read } from './api.js'
import { chart } from './chart.js'
import { statementCsv } from './csv.js'
import { badge, facts, failure, heading, link, make, metadata, paged, part, update } from './dom.js'
import { decimal, grouped, moment, money } from './format.js'
import { holds, onlyExtends, paymentName, pending, refusals, statusOf } from './payments.js'
/** @import { Account, Payment, Route } from './types.js' */
/** @typedef {{ id: string, from?: string, to?: string }} Period */

const BALANCE_SAMPLES = 40 // fewer than the burst of the lowest rate limit
const TYPING_MS = 200
const DATES = { min: '1970-01-01', max: '2260-12-31' }
export const ACCOUNT_PREFIX = /^[\w:.-]{0,64}$/

const available = (/** @type {Account} */ one) =>
  one.available === null ? 'No limit' : money(one.available, one)

/** @param {AbortSignal} signal @param {string} prefix */
export const accounts = (signal, prefix, params = {}) => !ACCOUNT_PREFIX.test(prefix)
  ? make('p', 'note', 'An account id has at most 64 characters from A-Z a-z 0-9 : . _ -')
  : paged('account.list', { prefix: prefix || null, ...params }, signal, {
    heads: 'Account|State|>Held|>Available|=Balance',
    empty: prefix ? `No account that you can see starts with \u201c${prefix}\u201d.`
      : 'There are no accounts that you can see. Open one with payledger account open.',
    rows: (page) => page.accounts.map((one) => [link('account', one.id), badge(one.state ?? ''),
      money(one.held, one), available(one), money(one.posted, one)]) })

/** @param {Route} route */
export async function accountsView({ query, signal }) {
  const input = make('input', { type: 'search', value: query.get('prefix') ?? '', id: 'prefix',
    placeholder: 'customer:', spellcheck: false, autocapitalize: 'none' })
  const list = make('div', '', accounts(signal, input.value))
  let timer = 0
  input.oninput = () => {
    clearTimeout(timer)
    timer = setTimeout(() => {
      const prefix = input.value.trim()
      if (signal.aborted || prefix.includes('plk1_')) return
      history.replaceState(null, '', `#accounts?${new URLSearchParams({ prefix })}`)
      list.replaceChildren(accounts(signal, prefix))
    }, TYPING_MS)
  }
  return [heading('Accounts', make('label', '', 'Id starts with', input)), list]
}

/** Shows every change if the period fits in one page, and otherwise evenly spaced balances.
 * @param {Account} account @param {Period} period */
async function balanceChart(account, period) {
  const page = await read('account.statement', { ...period, limit: 1000 })
  const now = Math.max(Date.now(), Date.parse(page.time))
  const end = Math.min(now, period.to ? Date.parse(period.to) : now)
  const start = Math.min(end, Math.max(...[account.opened_at, period.from ?? account.opened_at]
    .map(Date.parse)))
  const inner = page.cursor === null ? page.lines
    : await Promise.all(Array.from({ length: BALANCE_SAMPLES - 1 }, async (_, index) => {
      const time = new Date(start + 1 + (end - start) * (index + 1) / BALANCE_SAMPLES).toISOString()
      return { time, posted: (await read('account.get', { id: account.id, at: time })).posted }
    }))
  const values = [page.opening, ...inner.map((one) => one.posted), page.closing]
  const { figure, draw } = chart('Balance', account.currency
    + (page.cursor ? `, sampled at ${BALANCE_SAMPLES} times` : ''), { steps: !page.cursor })
  draw([start, ...inner.map((one) => Date.parse(one.time)), end], [{ name: '',
    values: values.map((one) => Number(decimal(one, account.scale))),
    text: (index) => money(values[index], account) }])
  return [figure]
}

/** @param {Account} account @param {Period} period @param {AbortSignal} signal
 * @param {string} name of the CSV file */
async function statement(account, period, signal, name) {
  const { opening, closing } = await read('account.statement', { ...period, limit: 1 })
  const state = make('div', { role: 'status' })
  const button = make('button', { id: 'download', className: 'primary', onclick: async () => {
    if (button.ariaDisabled) return
    button.ariaDisabled = 'true'
    update(state)
    try {
      const href = URL.createObjectURL(await statementCsv(period, signal,
        (lines) => update(button, `Reading line ${grouped(lines)}\u2026`)))
      make('a', { href, download: name }).click()
      signal.addEventListener('abort', () => URL.revokeObjectURL(href))
    } catch (error) {
      update(state, failure(error))
    }
    button.ariaDisabled = null
    update(button, 'Download CSV')
  } }, 'Download CSV')
  return [make('div', 'bar', facts('figures', { 'Opening balance': money(opening, account),
    'Closing balance': money(closing, account) }), button), state,
  paged('account.statement', period, signal, {
    heads: 'Payment|With|>Debit|>Credit|=Balance|>Time (UTC)',
    empty: 'No money moved in this period.',
    rows: (page) => page.lines.map((line) => [paymentName({ ...line, id: line.payment }),
      line.counterpart ? link('account', line.counterpart) : 'several accounts',
      ...[line.debits, line.credits].map((one) => one !== '0' && money(one, account)),
      money(line.posted, account), moment(line.time)]) })]
}

/** A row for each leg that concerns the account. @param {Account} account @param {Payment} one */
function activityRows(account, one) {
  const reserves = one.kind === 'hold' || one.kind === 'raise' || one.status === 'pending'
  const frees = one.kind === 'release' || one.status === 'refused'
  return one.legs.toReversed().filter((leg) => [leg.debit, leg.credit].includes(account.id))
    .filter((leg) => leg.amount !== '0' || onlyExtends(one)).map((leg) => {
      const [side, other] = leg.debit === account.id ? /** @type {const} */ (['debit', leg.credit])
        : /** @type {const} */ (['credit', leg.debit])
      const [sign, look] = reserves ? ['held ', 'soft'] : frees ? ['freed ', 'soft']
        : side === account.normal ? ['+', 'good'] : ['\u2212', '']
      return [paymentName(one), statusOf(one), link('account', other),
        !onlyExtends(one) && make('span', look, sign + money(leg.amount, account)),
        money(leg[`${side}_balance`], account), moment(one.time)]
    })
}

/** The start of a UTC day, `days` after `date`. @param {string} date such as 2026-12-31 */
function midnight(date, days = 0) {
  const time = new Date(`${date}T00:00:00Z`)
  if (time.toJSON()?.slice(0, 10) !== date) throw new Error('A date must look like 2026-12-31.')
  if (date < DATES.min || date > DATES.max) throw new Error(`The date ${date} is out of range.`)
  return new Date(+time + days * 864e5).toISOString()
}

/** Usual periods, and a form for any other. Both dates are included.
 * @param {string} from @param {string} to @param {(changes: object) => string} address */
function periodForm(from, to, address) {
  const [year, month, today] = new Date().toISOString().split(/[-T]/).map(Number)
  const day = (/** @type {number} */ months, /** @type {number} */ date) =>
    new Date(Date.UTC(year, month - 1 + months, date)).toISOString().slice(0, 10)
  const presets = [['All time', '', ''], ['Today', day(0, today), day(0, today)],
    ['This month', day(0, 1), day(1, 0)], ['Last month', day(-1, 1), day(0, 0)]]
  const [first, last] = [from, to].map((value) => make('input', { type: 'date', value, ...DATES }))
  return make('form', { className: 'bar', onsubmit: (event) => {
    event.preventDefault()
    location.hash = address({ from: first.value, to: last.value })
  } }, make('nav', { className: 'choices', ariaLabel: 'Period' }, ...presets.map(([name, a, b]) =>
    make('a', { id: `period-${name.replace(' ', '-')}`, href: address({ from: a, to: b }),
      ariaCurrent: `${a === from && b === to}` }, name))),
  make('div', 'dates', make('label', '', 'From', first), make('label', '', 'To', last),
    make('button', { id: 'apply' }, 'Apply')))
}

/** The last balance chart, which a change of tab does not have to read again. */
let drawn = { of: '', chart: make('div', '') }

/** @param {Route} route */
export async function accountView({ id, query, signal }) {
  const [from, to, wanted] = ['from', 'to', 'tab'].map((name) => query.get(name) ?? '')
  const account = await read('account.get', { id })
  const period = () => {
    if (from && to && from > to) throw new Error('The period ends before it starts.')
    return { id, ...(from && { from: midnight(from) }), ...(to && { to: midnight(to, 1) }) }
  }
  const address = (/** @type {object} */ changes) => `#account/${id}?${new URLSearchParams(
    Object.entries({ tab: wanted, from, to, ...changes }).filter(([, value]) => value))}`
  /** @type {Record<string, () => Promise<Node[]>>} */
  const tabs = {
    activity: async () => [paged('payment.list', { ...period(), id: undefined, account: id },
      signal, { heads: 'Payment|Status|With|=Change|>Balance|>Time (UTC)',
        empty: 'No payments in this period.',
        rows: (page) => page.payments.flatMap((one) => activityRows(account, one)) })],
    statement: async () => statement(account, period(), signal,
      `${['statement', id, from, to].filter(Boolean).join('_')}.csv`),
    holds: async () => [holds(signal, id)],
    approvals: async () => [pending(signal, id)],
    refused: async () => [refusals(signal, { ...period(), id: undefined, accounts: [id] })],
    details: async () => [facts('details', { 'Normal side': account.normal,
      'Overdraft limit': account.overdraft === 'unlimited' ? 'Unlimited'
        : money(account.overdraft, account), Entries: grouped(account.entries),
      'Opened (UTC)': moment(account.opened_at), Metadata: metadata(account.metadata) })],
  }
  const tab = Object.hasOwn(tabs, wanted) ? wanted : 'activity'
  const of = [id, account.entries, from, to].join()
  if (drawn.of !== of || !drawn.chart.querySelector('figure')) {
    drawn = { of, chart: make('div', '', part(async () => balanceChart(account, period()))) }
  }
  return [make('p', 'kind', 'Account'), heading(id, badge(account.state ?? '')),
    facts('figures', { Balance: money(account.posted, account), Held: money(account.held, account),
      Available: available(account) }),
    periodForm(from, to, address), drawn.chart,
    make('nav', { className: 'tabs', ariaLabel: 'Account' }, ...Object.keys(tabs).map((name) =>
      make('a', { id: `tab-${name}`, href: address({ tab: name }), ariaCurrent: `${name === tab}` },
        name))), part(tabs[tab])]
}
