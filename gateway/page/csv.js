// CSV downloads, byte for byte as `payledger statement` and `payledger account list` write them.
import { read } from './api.js'
import { zoned } from './calendar.js'
import { failure, make, update } from './dom.js'
import { decimal, grouped } from './format.js'
/** @import { Account, Child, Results } from './types.js' */
/** @typedef {(lines: number) => void} Progress */

export const CSV_LINES_MAX = 1000000 // the browser holds the whole file, about 200 bytes a line

/** Stops a spreadsheet from computing a cell, even one that splits cells at semicolons. */
export function cell(text = '') {
  const safe = text
    .replace(/[\p{Cc}\p{Bidi_Control}\u2028\u2029]/gu, (one) => '?'.repeat(new Blob([one]).size))
    .replace(/(^|;)(?=[ "]*[=+\-@\uff1d\uff0b\uff0d\uff20])/g, '$1\'')
  return /[,;"]/.test(safe) ? `"${safe.replaceAll('"', '""')}"` : safe
}

/** Reads a whole list as CSV lines. It throws rather than return a part.
 * @template {'account.list' | 'account.statement'} M @param {M} method @param {object} params
 * @param {AbortSignal} signal @param {Progress} progress
 * @param {(page: Results[M]) => unknown[][]} rowsOf */
async function csvLines(method, params, signal, progress, rowsOf) {
  const parts = []
  for (let count = 0, cursor = null; count < CSV_LINES_MAX;) {
    signal.throwIfAborted()
    /** @type {Results[M]} */
    const page = await read(method, { ...params, limit: 1000, cursor })
    const rows = rowsOf(page)
    parts.push(new Blob([rows.map((row) => `${row.join(',')}\n`).join('')]))
    progress(count += rows.length)
    if (!(cursor = page.cursor)) return { parts, page }
  }
  throw new Error(`This file would have more than ${grouped(CSV_LINES_MAX)} lines. Choose less, or `
    + 'use the command line with --csv.')
}

/** @param {object} params of `account.statement` @param {string} zone
 * @param {AbortSignal} signal @param {Progress} progress */
export async function statementCsv(params, zone, signal, progress) {
  const [effective, utc] = ['effective_before' in params, zone === 'UTC' ? ' (UTC)' : '']
  const credit = 'with_expiring' in params
  const { parts, page } = await csvLines('account.statement', params, signal, progress,
    ({ lines, currency, scale }) => lines.map((line) => [line.kind ?? 'payment',
      ...line.effective_at ? [zoned(line.effective_at, zone)] : [], zoned(line.time, zone),
      ...[line.debits, line.credits, line.posted].map((one) => decimal(one, scale)), currency,
      cell(line.counterpart), line.seq, line.payment, cell(line.reference), line.original,
      cell(line.original_reference), ...[line.expiring_debits, line.expiring_credits]
        .flatMap((one) => one === undefined ? [] : [decimal(one, scale)])]))
  const balance = (/** @type {'opening' | 'closing'} */ kind) =>
    `${kind}${effective ? ',' : ''},,,,${decimal(page[kind], page.scale)},${page.currency},,,,,,${
      credit ? ',,' : ''}\n`
  const [first, last] = 'order' in params ? [balance('closing'), balance('opening')]
    : [balance('opening'), balance('closing')]
  return [`kind,${effective ? `effective${utc},` : ''}time${utc},debits,credits,balance,currency,`
    + 'with,seq,payment,reference,original,original reference'
    + `${credit ? ',expiring debits,expiring credits' : ''}\n`, first, ...parts, last]
}

/** The cells "available" and "state" at an earlier seq. The ledger keeps no history of an account's
 * settings, so both are empty if the settings have changed since.
 * @param {Account} then @param {Account | undefined} now @param {Results['account.list']} page */
function settingCells({ posted, held = '0', scale }, now, { seq, time }) {
  if (!now || (now.changed_seq ?? 0) > seq) return ['', '']
  const hasExpired = now.expires_at && Date.parse(now.expires_at) <= Date.parse(time)
  return [now.overdraft === 'unlimited' ? now.overdraft : decimal(hasExpired ? 0n
    : BigInt(posted) - BigInt(held) + BigInt(now.overdraft ?? 0), scale), now.state]
}

/** @param {{ prefix: string | null, at: number }} params of `account.list`
 * @param {boolean} isNow adds the columns that only a read without `at` has
 * @param {AbortSignal} signal @param {Progress} progress */
export async function balancesCsv(params, isNow, signal, progress) {
  const effective = 'effective_before' in params
  /** @type {Map<string, Account>} */
  const current = new Map()
  if (isNow) {
    await csvLines('account.list', { prefix: params.prefix, stale: null, min_seq: params.at },
      signal, progress, (page) => page.accounts.map((one) => current.set(one.id, one) && []))
  }
  const { parts } = await csvLines('account.list', params, signal, progress,
    (page) => page.accounts.map((one) => {
      const [available, state] = settingCells(one, current.get(one.id), page)
      return [cell(one.id), decimal(one.posted, one.scale),
        ...effective ? [one.currency, one.normal] : [decimal(one.held ?? '0', one.scale), available,
          one.currency, one.normal, state, one.entries]]
    }))
  return [effective ? 'account,posted,currency,normal\n'
    : 'account,posted,held,available,currency,normal,state,entries\n', ...parts]
}

/** A bar with a button that saves a file, and a place for its error.
 * @param {Child} title @param {unknown[]} name the parts of the file's name
 * @param {AbortSignal} signal @param {(progress: Progress) => Promise<BlobPart[]>} content */
export function downloadBar(title, name, signal, content) {
  const state = make('div', { role: 'status' })
  const button = make('button', { id: 'download', className: 'primary', onclick: async () => {
    if (button.ariaDisabled) return
    button.ariaDisabled = 'true'
    update(state)
    try {
      const parts = await content((lines) => update(button, `Reading line ${grouped(lines)}\u2026`))
      const href = URL.createObjectURL(new Blob(parts, { type: 'text/csv' }))
      make('a', { href, download: `${name.filter(Boolean).join('_')}.csv` }).click()
      signal.addEventListener('abort', () => URL.revokeObjectURL(href))
    } catch (error) {
      update(state, failure(error))
    }
    button.ariaDisabled = null
    update(button, 'Download CSV')
  } }, 'Download CSV')
  return [make('div', 'bar', title, button), state]
}
