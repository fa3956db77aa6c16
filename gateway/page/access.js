// The Access page: users with their keys, mandates and rules, with what is left of each limit.
import { actionButtons } from './actions.js'
import { LINEARIZABLE, codeOf, read, session, write } from './api.js'
import { addresses, typedFields } from './calendar.js'
import { badge, facts, folded, heading, idText, link, make, note, paged, part,
  section } from './dom.js'
import { counted, learnCurrencies, limitText, moment, money } from './format.js'
/** @import { Action } from './actions.js' */
/** @import { Child, Identity, Results, Route } from './types.js' */
/** @typedef {Results['user.list']['users'][0]} User */
/** @typedef {Results['rule.list']['rules'][0]} Rule */

const RULES_PAGE_ROWS = 64 // as many as can be active
const FILTERED_PAGE = { limit: 500 } // where the page drops most rows

/** @param {string | null} until @param {string} time of the ledger, which stands still when idle */
const hasExpired = (until, time) =>
  until !== null && Date.parse(until) <= Math.max(Date.now(), Date.parse(time))
const hasAllAccounts = (/** @type {User} */ { role }) => ['admin', 'operate'].includes(role)
/** @param {string} pattern */
const patternLink = (pattern) => pattern === '*' ? 'any account' : Object.assign(
  link('account', pattern), pattern.endsWith('*')
  && { href: `#accounts?${new URLSearchParams({ prefix: pattern.slice(0, -1) })}` })
/** Whether any of the names contains the text, in any letter case.
 * @param {string} text @param {string[]} names */
const contains = (text, names) =>
  names.some((one) => one.toLowerCase().includes(text.toLowerCase()))
const stacked = (/** @type {Child[]} */ lines) =>
  make('div', 'lines', ...lines.map((line) => line && make('div', '', line)))

/** @param {User} user @param {number} number @param {Identity | null} me @returns {Action} */
const revocation = (user, number, me) => ({ verb: 'Revoke', danger: true,
  title: `Revoke key ${number} of ${user.id}?`,
  details: () => [make('p', '', 'The key stops working at once, also on open connections. '
    + 'This cannot be undone.'),
  me?.user === user.id && me.key_number === number
    && make('p', 'alert warn', 'You are logged in with this key, and will be logged out.'),
  facts('details', { Role: user.role,
    Accounts: hasAllAccounts(user) ? 'all' : user.accounts.join(', '),
    'Other keys': counted(user.keys.length - 1, 'key') })],
  run: async () => {
    await write('key.end', { user: user.id, number })
    return `Key ${number} of ${user.id} is revoked.`
  } })

/** @param {Identity | null} me @param {string} find @param {AbortSignal} signal */
const usersList = (me, find, signal) => paged('user.list', find ? FILTERED_PAGE : {}, signal, {
  heads: 'User|Role|Accounts|Rate limit|>API keys',
  empty: find ? 'No user matches.' : 'There are no users.',
  rows: ({ users, time }) => users.filter((user) => contains(find, [user.id])).map((user) => [
    make('span', '', idText(user.id), ' ', user.frozen && badge('frozen'),
      user.maker && make('small', '', 'delegated by ', idText(user.maker))),
    make('span', '', user.role, user.may && make('small', 'wrap', `may ${user.may.join(', ')}`),
      user.may?.includes('rate') && make('small', 'wrap', 'sets its delegates\u2019 rate limits')),
    hasAllAccounts(user) ? 'all' : stacked(user.accounts.map(patternLink)),
    user.rate ? `${user.rate} per second` : 'none',
    user.keys.length === 0 ? 'none' : stacked(user.keys.map(({ number, until }) =>
      make('span', 'api-key', make('span', '', `Key ${number}`, until && make('small', '',
        `${hasExpired(until, time) ? 'expired' : 'expires'} ${moment(until).slice(0, 16)} UTC`)),
      actionButtons(signal, (!me || me.role === 'admin') && revocation(user, number, me)))))]) })

/** @param {{ available?: string | null, resets_at?: string | null, per?: string,
 *   currency?: string }} limit */
const leftOf = ({ available, resets_at: resets, per, currency }) =>
  typeof available === 'string' && make('span', '', money(available, { currency }),
    per === 'payment' ? make('small', '', 'for each payment')
      : resets && make('small', '', `resets ${moment(resets).slice(0, 16)} UTC`))

/** @param {string} find @param {AbortSignal} signal */
const mandatesList = (find, signal) => paged('mandate.list', { ...LINEARIZABLE,
  ...find && FILTERED_PAGE }, signal, {
  heads: 'Mandate|Holder|From|To|>Limit|=Left',
  empty: find ? 'No mandate that you can see matches.' : 'There are no mandates that you can see.',
  rows: async ({ mandates: all, seq, time }) => {
    const mandates = all
      .filter((one) => contains(find, [one.id, one.holder, one.debit, one.credit]))
    await learnCurrencies(mandates.map((one) => one.currency), seq)
    return mandates.map((one) => [make('span', '', idText(one.id),
      one.giver && make('small', '', 'granted by ', idText(one.giver)),
      one.until && make('small', '', `until ${moment(one.until)} UTC`)),
    idText(one.holder), patternLink(one.debit), patternLink(one.credit), limitText(one),
    hasExpired(one.until, time) ? badge('expired') : leftOf(one) || 'No limit'])
  } })

/** A rule counts each account separately, so only a rule for one account has one remainder.
 * @param {Rule} rule @returns {Promise<Child>} */
async function leftOfRule(rule) {
  if (rule.available !== undefined) return leftOf(rule)
  if (rule.per === 'payment') return leftOf({ ...rule, available: rule.max })
  const account = rule[rule.each ?? 'debit']
  if (account.endsWith('*')) return make('span', 'soft', 'depends on the account')
  const page = await read('rule.list', { account, limit: RULES_PAGE_ROWS, ...LINEARIZABLE })
    .catch((error) => codeOf(error) === 'not_found' ? null : Promise.reject(error))
  const counts = page?.rules.find((one) => one.id === rule.id)
  return counts ? leftOf(counts)
    : make('span', 'soft', page ? 'does not apply now' : 'account not found')
}

/** A rule limits the accounts of one side, and has its exceptions on the other.
 * @param {Rule} rule @param {'debit' | 'credit'} side */
const sideOf = (rule, side) => make('span', '', patternLink(rule[side]),
  side === (rule.each ?? 'debit')
    ? make('small', '', side === 'debit' ? 'limits each payer' : 'limits each payee')
    : rule.except && make('small', 'wrap', `except ${rule.except.join(', ')}`))

/** @param {string} account @param {AbortSignal} signal */
const rulesList = (account, signal) => paged('rule.list',
  { account: account || null, limit: RULES_PAGE_ROWS, ...LINEARIZABLE }, signal, {
    heads: 'Rule|From|To|Above the limit|>Limit|=Left',
    empty: account ? 'No rule limits this account.' : 'There are no rules that you can see.',
    rows: async ({ rules, seq }) => {
      await learnCurrencies(rules.map((one) => one.currency), seq)
      return Promise.all(rules.map(async (rule) => [make('span', '', idText(rule.id),
        rule.tier !== undefined && make('small', '', rule.tier ? `tier ${rule.tier}` : 'no tier')),
      sideOf(rule, 'debit'), sideOf(rule, 'credit'), !rule.approvers ? 'refused'
        : make('span', '', `needs ${counted(rule.need ?? 1, 'approval')}`,
          make('small', 'wrap', `of ${rule.approvers.join(', ')}`)),
      limitText(rule), await leftOfRule(rule)]))
    } })

/** @param {Route} route */
export async function accessView({ query, signal }) {
  const [account, find] = [query.get('account') ?? '', query.get('name') ?? '']
  /** @param {string} id @param {string} label @param {string} placeholder */
  const field = (id, label, placeholder) => make('label', '', label, make('input', { id,
    value: query.get(id) ?? '', placeholder, spellcheck: false, autocapitalize: 'none',
    maxLength: 64 }))
  const form = make('form', { className: 'dates', onsubmit: (event) => {
    event.preventDefault()
    location.hash = addresses('access', query)(typedFields())
  } }, field('name', 'Users and mandates', 'name contains'),
  field('account', 'What is left for', 'account id'), make('button', { id: 'apply' }, 'Show'))
  return [heading('Access'), folded(`Filters: ${[find, account].filter(Boolean).join(', ')
    || 'none'}`, form), section('Users and API keys', part(async () => {
    const me = await session.identity
    return [!me || ['admin', 'operate'].includes(me.role) ? usersList(me, find, signal)
      : note(`You are ${me.user}, with the role ${me.role} and key ${me.key_number}. `
        + 'The list of users needs the role operate or admin.')]
  })), section('Mandates', mandatesList(find, signal)),
  section(account ? `Rules of ${account}` : 'Rules', rulesList(account, signal))]
}
