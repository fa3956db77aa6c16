// The trial balance of a month or year, line for line as `payledger trial-balance` makes it.
import { ACCOUNT_PREFIX, PREFIX_HELP, prefixOf } from './accounts.js'
import { read, session } from './api.js'
import { addresses, byEffective, knownOn, knownWarning, midnight, periodState,
  statementLink } from './calendar.js'
import { CSV_LINES_MAX, cell, downloadBar } from './csv.js'
import { badge, make, note, table } from './dom.js'
import { decimal, grouped, money } from './format.js'
/** @import { Results } from './types.js' */
/** `name` is an id, a prefix with *, or empty for a currency's total. The figures are opening,
 * change, closing, debit and credit.
 * @typedef {{ name: string, currency: string, scale: number, figures: bigint[] }} Line */

const TRIAL_ROWS_MAX = 500 // on the page; the file has all

/** The first and last day. @param {string} period such as 2026-12 or 2026 */
function daysOf(period) {
  const [, year, month] = /^(\d{4})(?:-(0[1-9]|1[0-2]))?$/.exec(period) ?? []
  if (!year) throw new Error('A period must look like 2026-12 or 2026.')
  return { from: `${year}-${month ?? '01'}-01`,
    to: new Date(Date.UTC(+year, +(month ?? 12), 0)).toISOString().slice(0, 10) }
}

/** @param {string} id @param {string} prefix @param {string[]} groups the longest first */
function lineName(id, prefix, groups) {
  const group = groups.length > 0 ? groups.find((one) => id.startsWith(one))
    : id.slice(0, id.indexOf(':', prefix.length) + 1)
  return group ? `${group}*` : id
}

/** Adds figures to the line with this name. @param {Map<string, Line>} lines @param {Line} line */
function addLine(lines, line) {
  const key = `${line.currency} ${line.name || '~'}` // the total sorts last
  const old = lines.get(key)?.figures ?? []
  lines.set(key, { ...line, figures: line.figures.map((one, index) => one + (old[index] ?? 0n)) })
}

/** @param {object[]} ends the params of `account.list` for the opening and the closing
 * @param {(id: string) => string} nameOf @param {AbortSignal} signal */
async function trialLines(ends, nameOf, signal) {
  /** @type {Map<string, Line>} */
  const lines = new Map()
  for (const [end, params] of ends.entries()) {
    let [count, cursor] = [0, /** @type {string | null} */ (null)]
    do {
      signal.throwIfAborted()
      /** @type {Results['account.list']} */
      const page = await read('account.list', { ...params, limit: 1000, cursor })
      for (const { id, currency, scale, normal, posted } of page.accounts) {
        const net = BigInt(posted) * (normal === 'debit' ? 1n : -1n)
        const figures = end === 0 ? [net, -net, 0n] : [0n, net, net]
        if (net !== 0n) addLine(lines, { name: nameOf(id), currency, scale, figures })
      }
      if ((count += page.accounts.length) > CSV_LINES_MAX) {
        throw new Error('There are too many accounts to add up here. Use payledger trial-balance.')
      }
      cursor = page.cursor
    } while (cursor)
  }
  for (const line of [...lines.values()]) {
    const closing = line.figures[2]
    line.figures.push(closing > 0n ? closing : 0n, closing < 0n ? -closing : 0n)
    addLine(lines, { ...line, name: '' })
  }
  return [...lines].sort(([one], [other]) => one < other ? -1 : 1).map(([, line]) => line)
}

/** @param {Line[]} lines */
const trialCsv = (lines) => ['kind,account,currency,opening,change,closing,debit,credit\n',
  ...lines.map(({ name, currency, scale, figures }) => `${[
    !name ? 'total' : name.endsWith('*') ? 'subtotal' : 'account', cell(name), currency,
    ...figures.map((one) => decimal(one, scale))]}\n`)]

/** @param {Line} line @param {URLSearchParams} query @param {Record<string, string>} days */
function trialRow(line, query, days) {
  const { name, figures: [opening, change, closing, ...sides] } = line
  const verdict = session.full && !query.get('prefix') && (opening === 0n && closing === 0n
    ? badge('balanced', 'good') : badge('NOT BALANCED', 'bad'))
  const href = addresses('finance', query)({ prefix: name.slice(0, -1), group: '' })
  return [!name ? make('strong', '', `Total ${line.currency} `, verdict)
    : name.endsWith('*') ? make('a', { className: 'name', title: name, href }, name)
      : statementLink(name, query, days),
  ...[opening, change, closing].map((one) => money(one, line)),
  ...sides.map((one) => one !== 0n && money(one, line))]
}

/** @param {URLSearchParams} query @param {string} zone @param {AbortSignal} signal */
export async function trialReport(query, zone, signal) {
  const [period, group] = ['period', 'group'].map((name) => query.get(name) ?? '')
  const prefix = prefixOf(query.get('prefix'))
  const groups = group.split(/[\s,*]+/).filter(Boolean).sort((a, b) => b.length - a.length)
  if (![prefix, ...groups].every((one) => ACCOUNT_PREFIX.test(one))) throw new Error(PREFIX_HELP)
  const [days, effective] = [daysOf(period), byEffective(query)]
  const [from, before] = [midnight(days.from, zone), midnight(days.to, zone, 1)]
  const known = knownOn(query)
  const state = effective && await periodState(before, zone)
  const reach = (/** @type {string | null} */ at) =>
    read('account.list', { limit: 1, at, stale: null })
  const { seq, provisional } = await reach(!effective ? before
    : known ? midnight(known, zone, 1) : null)
  const ends = effective ? [from, before].map((time) => ({ at: seq, effective_before: time }))
    : [{ at: Math.min(seq, (await reach(from)).seq) }, { at: seq }]
  const lines = await trialLines(ends.map((end) => ({ ...end, prefix: prefix || null })),
    (id) => lineName(id, prefix, groups), signal)
  const shown = lines.filter((line, index) => index < TRIAL_ROWS_MAX || !line.name)
  const name = ['trial-balance', prefix.replaceAll(':', '-'), period, !effective && 'ledger-time',
    known && `known-${known}`]
  return [!effective ? provisional && make('p', 'alert warn', 'This period has not ended.')
    : known && !provisional ? knownWarning(known) : state,
  make('section', '',
    ...downloadBar(make('h2', '', 'Trial balance', prefix && ` of ${prefix}\u2026`), name, signal,
      async () => trialCsv(lines)),
    make('p', 'soft', `${days.from} to ${days.to} in ${zone}, by ${effective ? 'effective'
      : 'ledger'} time, as of seq ${seq}. Credits are negative.`,
    !session.full && ' Only the accounts that you can see count.'),
    lines.length === 0 ? note('No account has a balance at the start or end of this period.')
      : table('Account|>Opening|>Change|=Closing|>Debit|>Credit',
        shown.map((line) => trialRow(line, query, days))),
    shown.length < lines.length && note(`The totals include ${grouped(lines.length - shown.length)}`
      + ' more lines. Download the CSV file to see them.'))]
}
