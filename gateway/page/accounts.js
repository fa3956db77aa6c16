// The list of accounts, and the page of one account.
import { freezeButton } from './actions.js'
import { read, scan, session } from './api.js'
import { keepView, zoneWarning } from './books.js'
import { addresses, byEffective, choices, dateInput, dayOf, knownOn, knownWarning, midnight,
  periodState, statementLink, timeSwitch, typedFields, zoned, zoneOf,
  zoneSelect } from './calendar.js'
import { chart } from './chart.js'
import { downloadBar, statementCsv } from './csv.js'
import { badge, facts, folded, heading, link, make, metadata, paged, part, update } from './dom.js'
import { decimal, grouped, limitText, moment, money } from './format.js'
import { movingLegs } from './legs.js'
import { holds, isKnown, onlyExtends, paymentName, pending, refusals,
  statusOf } from './payments.js'
import { prefixSums } from './sums.js'
/** @import { Account, AccountUpdate, Child, Payment, Results, Route } from './types.js' */
/** @typedef {{ id: string, from?: string, to?: string }} Period */

const BALANCE_SAMPLES = 40 // fewer than the burst of the lowest rate limit
const TYPING_MS = 200
const FREEZE_SCANS_MAX = 8
const END_OF_TIME = '2261-01-01T00:00:00Z'
export const PREFIX_HELP = 'An account id has at most 64 characters from A-Z a-z 0-9 : . _ -'
export const ACCOUNT_PREFIX = /^[\w:.-]{0,64}$/
/** Also takes a prefix as the console shows it, such as `seller:*`. @param {string | null} text */
export const prefixOf = (text) => (text ?? '').replace(/(?<=.)\*$/, '')

const available = (/** @type {Account} */ one) =>
  one.available === null ? 'No limit' : money(one.available, one)

/** @param {AbortSignal} signal @param {string} prefix */
export const accounts = (signal, prefix, params = {}) => !ACCOUNT_PREFIX.test(prefix)
  ? make('p', 'note', PREFIX_HELP)
  : paged('account.list', { prefix: prefix || null, ...params }, signal, {
    heads: 'Account|State|>Held|>Available|=Balance',
    empty: prefix ? `No account that you can see starts with \u201c${prefix}\u201d.`
      : 'There are no accounts that you can see. Open one with payledger account open.',
    rows: (page) => page.accounts.map((one) => [link('account', one.id), badge(one.state ?? ''),
      money(one.held, one), available(one), money(one.posted, one)]) })

/** @param {AbortSignal} signal @param {string} prefix */
export const accountsWithSums = (signal, prefix) => make('div', '',
  prefix && ACCOUNT_PREFIX.test(prefix) && prefixSums(prefix, signal), accounts(signal, prefix))

/** @param {Route} route */
export async function accountsView({ query, signal }) {
  const input = make('input', { type: 'search', value: query.get('prefix') ?? '', id: 'prefix',
    placeholder: 'customer:', spellcheck: false, autocapitalize: 'none' })
  let typed = new AbortController() // ends the sums of the previous prefix
  const listOf = (/** @type {string} */ prefix) =>
    accountsWithSums(AbortSignal.any([signal, typed.signal]), prefixOf(prefix))
  const list = make('div', '', listOf(input.value))
  let timer = 0
  input.oninput = () => {
    clearTimeout(timer)
    timer = setTimeout(() => {
      const prefix = input.value.trim()
      if (signal.aborted || prefix.includes('plk1_')) return
      history.replaceState(history.state, '', `#accounts?${new URLSearchParams({ prefix })}`)
      typed.abort()
      typed = new AbortController()
      list.replaceChildren(listOf(prefix))
    }, TYPING_MS)
  }
  return [heading('Accounts', make('label', '', 'Id starts with', input)), list]
}

/** Shows every change if the period fits in one page, and otherwise evenly spaced balances.
 * @param {Results['account.get']} account @param {Period} period @param {string} zone */
async function balanceChart(account, period, zone) {
  const page = await read('account.statement',
    { ...period, to: await endOf(account, period), limit: 1000 })
  const now = Math.max(Date.now(), Date.parse(page.time))
  const end = Math.min(now, period.to ? Date.parse(period.to) : now)
  const start = Math.min(end, Math.max(...[account.opened_at, period.from ?? account.opened_at]
    .map(Date.parse)))
  const inner = page.cursor === null ? page.lines
    : await Promise.all(Array.from({ length: BALANCE_SAMPLES - 1 }, async (_, index) => {
      const time = new Date(start + 1 + (end - start) * (index + 1) / BALANCE_SAMPLES).toISOString()
      return { time, posted: Date.parse(time) > Date.parse(page.time) ? page.closing
        : (await read('account.get', { id: account.id, at: time })).posted }
    }))
  const values = [page.opening, ...inner.map((one) => one.posted), page.closing]
  const title = end < now ? 'Balance until the end of the period' : 'Balance'
  const { figure, draw } = chart(title, account.currency
    + (page.cursor ? `, sampled at ${BALANCE_SAMPLES} times` : ''), { steps: !page.cursor, zone })
  draw([start, ...inner.map((one) => Date.parse(one.time)), end], [{ name: '',
    values: values.map((one) => Number(decimal(one, account.scale))),
    text: (index) => money(values[index], account) }])
  return [figure]
}

/** @param {Results['account.statement']['lines'][0]} line */
function lineMetadata(line) {
  const original = metadata({ metadata: line.original_metadata,
    metadata_erased: line.original_metadata_erased })
  return make('div', 'wrap', metadata(line), original && make('small', '', 'Of the original'),
    original)
}

/** The seq at which the period ends, or that of `account` if the period is still running. All reads
 * of the page end there, so they agree while payments go on.
 * @param {Results['account.get']} account @param {Period} period */
const endOf = async ({ seq }, period) => !period.to ? seq
  : Math.min(seq, (await read('account.statement',
    { ...period, limit: 1, stale: null, min_seq: seq })).seq)

/** The range of a statement as params that name one seq, and a remark on it.
 * @param {Results['account.get']} account @param {Period} period @param {URLSearchParams} query */
async function statementRange(account, period, query) {
  if (!byEffective(query)) return { range: { ...period, to: await endOf(account, period) } }
  const [zone, known, before] = [zoneOf(query), knownOn(query), period.to ?? END_OF_TIME]
  const range = { id: period.id, effective_from: period.from, effective_before: before }
  const state = await periodState(before, zone)
  const { seq, provisional } = await read('account.list',
    { limit: 1, at: known ? midnight(known, zone, 1) : null, stale: null })
  return { range: { ...range, at: seq },
    state: known && !provisional ? knownWarning(known) : state }
}

/** @param {Results['account.get']} account @param {Period} period @param {Route} route */
async function statement(account, period, { query, signal }) {
  const [zone, effective, known] = [zoneOf(query), byEffective(query), knownOn(query)]
  const { range, state } = await statementRange(account, period, query)
  const credit = account.expiring !== undefined && !query.get('cash')
  const params = { ...range, ...query.get('order') === 'newest' && { order: 'newest' },
    ...credit && { with_expiring: true } }
  const notes = Boolean(query.get('metadata')) && { with_metadata: true }
  const { opening, closing, seq } = await read('account.statement', { ...params, limit: 1 })
  const name = ['statement', account.id, query.get('from'), query.get('to'),
    effective && 'effective', known && `known-${known}`]
  const side = (amount = '0') => amount !== '0' && money(amount, account)
  return [state,
    ...downloadBar(facts('figures', { 'Opening balance': money(opening, account),
      'Closing balance': money(closing, account) }), name, signal,
    (progress) => statementCsv(params, zone, signal, progress)),
    make('p', 'about', `As of seq ${seq}.`, credit && ' Expiring credit is not part of these '
      + 'balances. Its grants are in the statements of the accounts in the Credit tab.'),
    paged('account.statement', { ...params, ...notes }, signal, {
      heads: `Payment|With|>Debit|>Credit|=Balance|${credit ? '>Expiring debit|>Expiring credit|'
        : ''}>${effective ? 'Effective|>Posted' : 'Time'} (${zone})`,
      empty: 'No money moved in this period.',
      rows: (page) => page.lines.map((line) => [
        make('div', '', paymentName({ ...line, id: line.payment }), notes && lineMetadata(line)),
        line.counterpart ? statementLink(line.counterpart, query) : 'several accounts',
        side(line.debits), side(line.credits), money(line.posted, account),
        ...credit ? [side(line.expiring_debits), side(line.expiring_credits)] : [],
        ...[...effective ? [line.effective_at] : [], line.time]
          .map((time) => time && moment(zoned(time, zone)))]) })]
}

/** @param {Account} account @param {URLSearchParams} query
 * @param {ReturnType<typeof addresses>} address */
const statementChoices = (account, query, address) => make('div', 'switches',
  timeSwitch(query, address),
  choices('Order', query, address, { Oldest: { order: '' }, Newest: { order: 'newest' } }),
  account.expiring !== undefined && choices('Expiring credit', query, address,
    { 'With credit': { cash: '' }, 'Cash only': { cash: '1' } }),
  choices('Metadata', query, address, { Brief: { metadata: '' }, Metadata: { metadata: '1' } }))

/** What all legs of a payment together do to the account.
 * @param {Account} account @param {Payment} one @param {string} zone */
function activityRow(account, one, zone) {
  const legs = one.legs.filter((leg) => [leg.debit, leg.credit].includes(account.id))
  const others = [...new Set(movingLegs(legs)
    .map((leg) => leg.debit === account.id ? leg.credit : leg.debit))]
  const signOf = (/** @type {Payment['legs'][0]} */ leg) =>
    leg[account.normal] === account.id ? 1n : -1n
  const net = legs.reduce((sum, leg) => sum + signOf(leg) * BigInt(leg.amount), 0n)
  // In a payment with credit, only the last leg names the main account.
  const isMain = one.expiring !== undefined && legs[0] === one.legs.at(-1)
  const credit = one.legs.slice(0, isMain ? -1 : 0)
    .reduce((sum, leg) => sum + signOf(legs[0]) * BigInt(leg.amount), 0n)
  const reserves = one.kind === 'hold' || one.kind === 'raise' || one.status === 'pending'
  const frees = one.kind === 'release' || one.kind === 'lower' || one.status === 'refused'
  const change = (/** @type {bigint} */ amount) => {
    const [sign, look] = !isKnown(one) ? [`${one.kind} `, 'soft']
      : reserves ? ['held ', 'soft'] : frees ? ['freed ', 'soft']
        : amount > 0n ? ['+', 'good'] : [amount < 0n ? '\u2212' : '', '']
    return make('span', look, sign + money(amount < 0n ? -amount : amount, account))
  }
  const last = legs.at(-1)
  return [paymentName(one), statusOf(one), make('span', '', others[0] && link('account', others[0]),
    others.length > 1 && make('span', 'soft', `\u00a0+${others.length - 1}`)),
  !onlyExtends(one) && (net !== 0n || credit === 0n) && change(net),
  money(last?.debit === account.id ? last.debit_balance : last?.credit_balance, account),
  ...account.expiring === undefined ? [] : [credit !== 0n && change(credit)],
  moment(zoned(one.time, zone))]
}

/** Usual periods, and a form for any other. Both dates are included.
 * @param {URLSearchParams} query @param {ReturnType<typeof addresses>} address */
function periodForm(query, address) {
  const zone = zoneOf(query)
  const [from, to, known] = ['from', 'to', 'known']
    .map((name) => dateInput(name, query.get(name) ?? ''))
  return make('form', { className: 'bar', onsubmit: (event) => {
    event.preventDefault()
    location.hash = address(typedFields())
  } }, choices('Period', query, address, { 'All time': { from: '', to: '' },
    Today: { from: dayOf(zone, 0), to: dayOf(zone, 0) },
    'This month': { from: dayOf(zone, 0, 1), to: dayOf(zone, 1, 0) },
    'Last month': { from: dayOf(zone, -1, 1), to: dayOf(zone, 0, 0) } }),
  make('div', 'dates', make('label', '', 'From', from), make('label', '', 'To', to),
    query.get('tab') === 'statement' && byEffective(query)
      && make('label', '', 'As known on', known),
    zoneSelect(zone), make('button', { id: 'apply' }, 'Apply')))
}

/** Finds the update that froze the account. One that also sets something else may only have
 * repeated the state, so the search goes on. Returns null if it gives up.
 * @param {Account} account @param {AbortSignal} signal */
async function freezeOf({ id, changed_seq: to }, signal) {
  let [found, cursor] = [/** @type {AccountUpdate | null} */ (null),
    /** @type {string | null} */ (null)]
  for (let scans = 0; scans < FREEZE_SCANS_MAX && !signal.aborted; scans++) {
    const page = await scan('event.list',
      { accounts: [id], types: ['account.updated'], order: 'newest', to, cursor },
      ({ events }) => /** @type {AccountUpdate[]} */ (/** @type {unknown} */ (events)), signal)
    for (const event of page.rows.filter((one) => one.state)) {
      if (event.state !== 'frozen') return found
      found = event
      if (!['overdraft', 'tier', 'metadata', 'metadata_erased'].some((name) => name in event)) {
        return found
      }
    }
    if (!(cursor = page.cursor)) return found
  }
  return null
}

/** @param {Account} account @param {string} zone @param {AbortSignal} signal */
function frozenNote(account, zone, signal) {
  const effect = ' The account cannot pay. It can receive money within its limits.'
  const element = make('p', { id: 'frozen', className: 'alert warn' }, 'Frozen.', effect)
  freezeOf(account, signal).then((event) => update(element, !event
    ? 'Frozen too long ago to look up here. Run payledger events to see by whom.'
    : `Frozen ${event.by ? `by ${event.by}` : session.full ? 'without an API key'
      : 'by another user'} at ${moment(zoned(event.time, zone))} ${zone}.`, effect), () => {})
  return element
}

/** The payments of an account that a rule judges. @param {Results['rule.list']['rules'][0]} rule */
function paymentsOf({ each, debit, credit, except }) {
  const [direction, other] = each === 'credit' ? ['from', debit] : ['to', credit]
  return make('span', '', `${direction} ${other === '*' ? 'anyone' : other}`,
    except && make('small', 'wrap', `except ${except.join(', ')}`))
}

/** The rules that apply to the account. @param {Account} account @param {string} zone
 * @param {AbortSignal} signal */
const limitsOf = (account, zone, signal) => paged('rule.list', { account: account.id }, signal, {
  heads: `Rule|Payments|Above the limit|>Limit|=Left|>Resets (${zone})`,
  empty: 'No rule limits this account.',
  rows: ({ rules }) => rules.map((rule) => [rule.id, paymentsOf(rule),
    rule.approvers ? 'needs approval' : 'refused',
    limitText({ ...rule, scale: account.scale }),
    money(rule.available, account), rule.resets_at && moment(zoned(rule.resets_at, zone))]) })

/** The expiring accounts of a main account. @param {Account} account @param {string} zone
 * @param {AbortSignal} signal */
const creditOf = (account, zone, signal) => paged('account.list', { main: account.id }, signal, {
  heads: `Account|Pays|Unused credit goes to|>Held|=Available|>Expires (${zone})`,
  empty: 'This account has no expiring credit.',
  rows: (page) => page.accounts.map((one) => [link('account', one.id), one.pays,
    link('account', one.expires_to ?? ''), money(one.held, one), available(one),
    one.expires_at && moment(zoned(one.expires_at, zone))]) })

/** The terms of an expiring account. @param {Account} account @param {string} zone */
const expiryNote = ({ main, pays, expires_at: at, expires_to: to }, zone) => main && at && to
  && make('p', { id: 'expiry' }, 'Credit of ', link('account', main), ` for payments to ${pays} `
    + `until ${moment(zoned(at, zone))} ${zone}. Unused credit goes to `, link('account', to), '.')

/** The last balance chart, which a change of tab does not have to read again. */
let drawn = { of: '', chart: make('div', '') }

/** @param {Route} route */
export async function accountView(route) {
  const { id, query, signal } = route
  await keepView(`account/${id}`, query, signal)
  const [zone, address] = [zoneOf(query), addresses(`account/${id}`, query)]
  const [from, to, wanted] = ['from', 'to', 'tab'].map((name) => query.get(name) ?? '')
  const account = await read('account.get', { id })
  const period = () => {
    if (from && to && from > to) throw new Error('The period ends before it starts.')
    return { id, ...(from && { from: midnight(from, zone) }),
      ...(to && { to: midnight(to, zone, 1) }) }
  }
  /** @type {Record<string, () => Promise<Child[]>>} */
  const tabs = {
    activity: async () => [paged('payment.list',
      { account: id, from: period().from, to: await endOf(account, period()) }, signal, {
        heads: `Payment|Status|With|=Change|>Balance|${account.expiring === undefined ? ''
          : '>Expiring credit|'}>Time (${zone})`, empty: 'No payments in this period.',
        rows: (page) => page.payments.map((one) => activityRow(account, one, zone)) })],
    statement: async () => [statementChoices(account, query, address),
      part(async () => statement(account, period(), route))],
    ...account.expiring !== undefined && { credit: async () => [creditOf(account, zone, signal)] },
    holds: async () => [holds(signal, id)],
    approvals: async () => [pending(signal, id)],
    refused: async () => [refusals(signal, { ...period(), id: undefined, accounts: [id] })],
    limits: async () => [limitsOf(account, zone, signal)],
    details: async () => [facts('details', { 'Normal side': account.normal,
      'Overdraft limit': account.overdraft === 'unlimited' ? 'Unlimited'
        : money(account.overdraft, account), Entries: grouped(account.entries ?? 0),
      'Opened (UTC)': moment(account.opened_at), Metadata: metadata(account) })],
  }
  const tab = Object.hasOwn(tabs, wanted) ? wanted : 'activity'
  const of = [id, account.opened_at, account.entries, from, to, zone].join()
  if (drawn.of !== of || !drawn.chart.querySelector('figure')) {
    drawn = { of, chart: make('div', '', part(async () => balanceChart(account, period(), zone))) }
  }
  return [make('p', 'kind', 'Account'), heading(id, badge(account.state ?? ''),
    account.tier && badge(`tier ${account.tier}`, 'tier'), await freezeButton(account, signal)),
    account.state === 'frozen' && frozenNote(account, zone, signal),
    facts('figures', { Balance: money(account.posted, account), Held: money(account.held, account),
      [/^[1-9]/.test(account.overdraft ?? '') ? 'Available with overdraft' : 'Available']:
        available(account), 'Expiring credit': money(account.expiring, account),
      [`Next expiry (${zone})`]: account.next_expiry && moment(zoned(account.next_expiry, zone)) }),
    expiryNote(account, zone),
    folded(`Period: ${from || to ? `${from || 'start'} to ${to || 'now'}` : 'all time'}`,
      periodForm(query, address)), (from || to || tab === 'statement') && zoneWarning(zone),
    (from || to) && byEffective(query) && tab !== 'statement'
      && make('p', 'soft', 'This tab selects by ledger time. The statement uses effective time.'),
    !(tab === 'statement' && byEffective(query)) && drawn.chart,
    make('nav', { className: 'tabs', ariaLabel: 'Account' }, ...Object.keys(tabs).map((name) =>
      make('a', { id: `tab-${name}`, href: address({ tab: name }), ariaCurrent: `${name === tab}` },
        name))), part(tabs[tab])]
}
