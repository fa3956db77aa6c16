// The Finance page, and its report of sums and balances at the end of a day.
import { ACCOUNT_PREFIX, PREFIX_HELP, prefixOf } from './accounts.js'
import { read, session } from './api.js'
import { keepView, zoneWarning } from './books.js'
import { addresses, byEffective, choices, dateInput, dayOf, knownOn, knownWarning, midnight,
  periodState, statementLink, timeSwitch, typedFields, zoneOf, zoneSelect } from './calendar.js'
import { balancesCsv, downloadBar } from './csv.js'
import { badge, folded, heading, make, paged, part, section } from './dom.js'
import { grouped, money } from './format.js'
import { wholeSum } from './sums.js'
import { trialReport } from './trial.js'
/** @import { Route } from './types.js' */

const SUM_CURRENCIES = 20 // for each press of "Show more"

/** @param {{ prefix: string | null }} point @param {AbortSignal} signal */
function sumsByCurrency(point, signal) {
  const isTrial = session.full && !point.prefix
  return paged('currency.list', { limit: SUM_CURRENCIES }, signal, {
    heads: `Currency|${isTrial ? 'Books|' : ''}>Accounts|>Debit-normal balances|`
      + '=Credit-normal balances',
    empty: 'There is nothing to add up.',
    rows: async ({ currencies }) => {
      const rows = []
      for (const { code: currency, scale } of currencies) {
        const sum = await wholeSum({ ...point, currency }, signal).catch((error) => {
          if (error.cause !== 'not_found') throw error // the currency was created later
        })
        const [debit, credit] = [sum?.debit_normal, sum?.credit_normal]
        if (!debit || !credit || debit.accounts + credit.accounts === 0) continue
        rows.push([currency, ...!isTrial ? [] : [debit.posted === credit.posted
          ? badge('balanced', 'good') : badge('NOT BALANCED', 'bad')],
        grouped(debit.accounts + credit.accounts),
        ...[debit, credit].map((side) => money(side.posted, { currency, scale }))])
      }
      return rows
    } })
}

/** The sums, the list and the file all show one seq, so they agree while payments go on.
 * @param {URLSearchParams} query @param {string} zone @param {AbortSignal} signal */
async function financeReport(query, zone, signal) {
  const [prefix, effective] = [prefixOf(query.get('prefix')) || null, byEffective(query)]
  if (prefix && !ACCOUNT_PREFIX.test(prefix)) throw new Error(PREFIX_HELP)
  const date = query.get('date') || (effective ? dayOf(zone, 0) : '')
  const known = effective ? knownOn(query) : date
  const before = effective ? midnight(date, zone, 1) : null
  const state = before && await periodState(before, zone)
  // A stale read may not know that an idle ledger has passed the time.
  const { seq, provisional } = await read('account.list',
    { limit: 1, at: known ? midnight(known, zone, 1) : null, ...date && { stale: null } })
  const point = { prefix, at: seq, ...before && { effective_before: before } }
  const name = ['balances', prefix?.replaceAll(':', '-'), date, effective && 'effective',
    effective && known && `known-${known}`]
  return [!effective ? provisional && make('p', 'alert warn',
    'This day has not ended, so these are the current balances.')
    : known && !provisional ? knownWarning(known) : state,
  section(prefix ? `Sums of ${prefix}\u2026` : session.full ? 'Trial balance' : 'Sums',
    make('p', 'soft', `${date ? `At the end of ${date} in ${zone}` : 'Now'}, as of seq ${seq}.`,
      !session.full && ' Only the accounts that you can see count.'),
    sumsByCurrency(point, signal)),
  make('section', '', ...downloadBar(make('h2', '', 'Balances'), name, signal,
    (progress) => balancesCsv(point, !date, signal, progress)),
  paged('account.list', point, signal, {
    heads: `Account|Normal side|${before ? '' : '>Held|'}=Balance`,
    empty: 'No account that you can see matches.',
    rows: (page) => page.accounts.map((one) => [statementLink(one.id, query, { to: date }),
      one.normal, ...before ? [] : [money(one.held, one)], money(one.posted, one)]) }))]
}

/** @param {URLSearchParams} query @param {ReturnType<typeof addresses>} address */
function financeForm(query, address) {
  const [prefix, group, period] = Object.entries({ prefix: 'customer:', group: 'each prefix',
    period: '2026-12' }).map(([id, placeholder]) => make('input', { id, placeholder,
    value: query.get(id) ?? '', spellcheck: false, autocapitalize: 'none', maxLength: 256 }))
  const [date, known] = ['date', 'known'].map((name) => dateInput(name, query.get(name) ?? ''))
  const [tz, isTrial] = [zoneSelect(zoneOf(query)), Boolean(period.value)]
  return make('form', { className: 'dates', onsubmit: (event) => {
    event.preventDefault()
    location.hash = address(typedFields())
  } }, make('label', '', 'Id starts with', prefix),
  isTrial ? make('label', '', 'Month or year', period) : make('label', '', 'Date', date),
  isTrial && make('label', '', 'One line for', group), make('label', '', 'Time zone', tz),
  byEffective(query) && make('label', '', 'As known on', known),
  make('button', { id: 'apply' }, 'Apply'))
}

/** @param {Route} route */
export async function financeView({ query, signal }) {
  await keepView('finance', query, signal)
  const [zone, address, period] = [zoneOf(query), addresses('finance', query), query.get('period')]
  const [month, lastMonth] = [dayOf(zone, 0).slice(0, 7), dayOf(zone, 0, 0)]
  const [year, lastYear] = [0, 1].map((back) => `${Number(month.slice(0, 4)) - back}`)
  return [heading('Finance', choices('Report', query, address, {
    'Month or year': { period: period || query.get('date')?.slice(0, 7) || month },
    'One day': { period: '' } })),
  folded(`Options: ${period || query.get('date') || 'now'}, ${zone}`, make('p', 'about', period
    ? 'Opening balances, changes and closing balances.' : 'Sums and balances at the end of a day.'),
  make('div', 'bar', choices('Date', query, address, period
    ? { 'This month': { period: month }, 'Last month': { period: lastMonth.slice(0, 7) },
      'This year': { period: year }, 'Last year': { period: lastYear } }
    : { Now: { date: '' }, 'End of last month': { date: lastMonth },
      'End of last year': { date: `${lastYear}-12-31` } }), timeSwitch(query, address)),
  financeForm(query, address)), zoneWarning(zone),
  part(() => (period ? trialReport : financeReport)(query, zone, signal))]
}
