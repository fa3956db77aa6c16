// A statement as CSV, byte for byte as `payledger statement --csv` writes it.
import { read } from './api.js'
import { decimal, grouped } from './format.js'

const CSV_LINES_MAX = 1000000 // the browser holds the whole file, about 200 bytes a line
const CSV_HEAD = 'kind,time (UTC),debits,credits,balance,currency,with,seq,payment,reference,'
  + 'original,original reference\n'

/** Stops a spreadsheet from computing a cell, even one that splits cells at semicolons. */
function cell(text = '') {
  const safe = text
    .replace(/[\p{Cc}\p{Bidi_Control}\u2028\u2029]/gu, (one) => '?'.repeat(new Blob([one]).size))
    .replace(/(^|;)(?=[ "]*[=+\-@\uff1d\uff0b\uff0d\uff20])/g, '$1\'')
  return /[,;"]/.test(safe) ? `"${safe.replaceAll('"', '""')}"` : safe
}

/** Reads the whole period. It throws rather than return part of a statement.
 * @param {object} params of `account.statement` @param {AbortSignal} signal
 * @param {(lines: number) => void} progress */
export async function statementCsv(params, signal, progress) {
  let page = await read('account.statement', { ...params, limit: 1000 })
  const { currency, scale, opening, closing } = page
  const balance = (/** @type {string} */ kind, /** @type {string} */ amount) =>
    `${kind},,,,${decimal(amount, scale)},${currency},,,,,,\n`
  const parts = [new Blob([CSV_HEAD, balance('opening', opening)])]
  for (let count = 0; ;) {
    signal.throwIfAborted()
    parts.push(new Blob([page.lines.map((line) => [line.kind ?? 'payment', line.time,
      ...[line.debits, line.credits, line.posted].map((one) => decimal(one, scale)), currency,
      cell(line.counterpart), line.seq, line.payment, cell(line.reference), line.original,
      `${cell(line.original_reference)}\n`].join(',')).join('')]))
    progress(count += page.lines.length)
    if (!page.cursor) return new Blob([...parts, balance('closing', closing)], { type: 'text/csv' })
    if (count >= CSV_LINES_MAX) {
      throw new Error(`This statement has more than ${grouped(CSV_LINES_MAX)} lines. Choose a `
        + 'shorter period, or run payledger statement --csv.')
    }
    page = await read('account.statement', { ...params, limit: 1000, cursor: page.cursor })
  }
}
