// Search by the prefix of an account id, a reference or a payment id.
import { ACCOUNT_PREFIX, accounts, accountsWithSums, prefixOf } from './accounts.js'
import { read, session } from './api.js'
import { heading, make, note, optionalSection, paged, part, section } from './dom.js'
import { capital } from './format.js'
import { LATEST_OWNER, PAYMENT_HEADS, REFUSALS, paymentRows, refusals } from './payments.js'
/** @import { Payment, Route } from './types.js' */

const CASE_PROBES_MAX = 200 // requests for the other spellings of one text
const SPELLINGS_MAX = 4
const NEAR_ROWS = 10
const REFUSALS_PAGE = { limit: 1000 }
const UUID_SHAPE = 'xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx'
const ID_PREFIX_LENGTH_MIN = 4

/** Returns the first two names with this prefix. A prefix that no name can have finds none.
 * @typedef {(prefix: string) => Promise<string[]>} Probe */
/** @type {Probe} */
const accountProbe = async (prefix) => !ACCOUNT_PREFIX.test(prefix) ? []
  : (await read('account.list', { prefix, limit: 2 })).accounts.map((one) => one.id)

/** The first two matches, or null if the list has more to say than that: a page without rows, or an
 * error that it will show. @param {object} params */
const firstPayments = (params) => read('payment.list', { ...params, limit: 2 }).then(
  ({ payments, cursor }) => payments.length === 0 && cursor ? null : payments, (error) => {
    if (['field_invalid', 'id_invalid', 'malformed_json'].includes(error.cause)) return []
    if (error.cause === 'not_allowed') return null
    throw error
  })
/** @type {Probe} */
const referenceProbe = async (prefix) =>
  (await firstPayments({ reference_prefix: prefix }) ?? []).map((one) => one.reference ?? '')

/** The indexes know only one letter case, so this follows both cases of each letter for as long as
 * a name matches. A name that was found answers for the letters that it has.
 * @param {string} text @param {Probe} probe @param {AbortSignal} signal */
async function walkCases(text, probe, signal) {
  let [paths, probes] = [[{ prefix: '', names: /** @type {string[]} */ ([]) }], 0]
  for (const letter of text) {
    const forms = [...new Set([letter, letter.toLowerCase(), letter.toUpperCase()])]
    const longer = await Promise.all(paths.flatMap((path) => forms.map(async (form) => {
      const prefix = path.prefix + form
      if (forms.length === 1 || path.names.some((name) => name.startsWith(prefix))) {
        return [{ prefix, names: path.names }]
      }
      const names = signal.aborted || ++probes > CASE_PROBES_MAX ? [] : await probe(prefix)
      return names.length > 0 ? [{ prefix, names }] : []
    })))
    paths = longer.flat().slice(0, 2 * SPELLINGS_MAX)
  }
  return paths.map((path) => path.prefix)
}

/** The other letter cases of `text` that match a name. A restricted user may have a rate limit, and
 * gets only the usual ones.
 * @param {string} text @param {Probe} probe @param {AbortSignal} signal */
async function spellings(text, probe, signal) {
  const lower = text.toLowerCase()
  const tried = [...new Set([lower, text.toUpperCase(), capital(lower),
    ...session.full ? await walkCases(text, probe, signal) : []])].filter((one) => one !== text)
  const found = await Promise.all(tried.map(probe))
  return tried.filter((_, index) => found[index].length > 0).slice(0, SPELLINGS_MAX)
}

/** @param {AbortSignal} signal @param {object} params
 * @param {(payment: Payment) => boolean} isWanted */
const foundPayments = (signal, params, isWanted = () => true,
  empty = 'No payment that you can see matches.') => paged('payment.list', params, signal, {
  heads: PAYMENT_HEADS, empty, rows: (page) => paymentRows(page.payments.filter(isWanted)) })

/** Whether another payment with this reference was refused lately. @param {Payment} owner */
const hasRefusedTwin = async ({ id, reference }) =>
  (await read('event.list', { ...REFUSALS, ...REFUSALS_PAGE })).events
    .some((one) => one.reference === reference && one.id !== id)

/** @param {string} text @param {AbortSignal} signal */
async function nearMatches(text, signal) {
  const [ids, references] = await Promise.all([accountProbe, referenceProbe]
    .map((probe) => spellings(text, probe, signal)))
  return [...ids.map((prefix) => section(`Near match: accounts that start with ${prefix}`,
    accounts(signal, prefix, { limit: NEAR_ROWS }))),
  ...references.map((prefix) => section(`Near match: references that start with ${prefix}`,
    foundPayments(signal, { reference_prefix: prefix, limit: NEAR_ROWS })))]
}

/** Opens the account or payment if the text names exactly one. @param {Route} route */
export async function searchView({ query, signal }) {
  const text = (query.get('q') ?? '').normalize()
  if (!text.trim()) return [heading('Search'), note('Enter an account, reference or payment id.')]
  const [prefix, idEnd] = text.toLowerCase().split('\u2026') // lists shorten an id in this way
  const isId = prefix.length >= ID_PREFIX_LENGTH_MIN && !prefix.includes('x')
    && UUID_SHAPE.startsWith(prefix.replace(/[0-9a-f]/g, 'x'))
  const [named, referenced, identified] = await Promise.all([accountProbe(prefixOf(text)),
    firstPayments({ reference_prefix: text }), isId ? firstPayments({ prefix }) : []])
  const matches = [...named.map((id) => id === text && `#account/${id}`),
    ...referenced?.map((one) => one.reference === text && `#payment/${one.id}`) ?? [false],
    ...identified?.map((one) => one.id === prefix && `#payment/${one.id}`) ?? [false]]
  if (matches.length === 1 && matches[0]
    && !(referenced?.[0] && await hasRefusedTwin(referenced[0]))) {
    if (!signal.aborted) location.replace(matches[0])
    return []
  }
  const lower = text.toLowerCase()
  return [make('p', 'kind', 'Search'), heading(make('bdi', '', text)),
    optionalSection('Refused with this reference',
      refusals(signal, REFUSALS_PAGE, (one) => one.reference?.toLowerCase() === lower)),
    named.length > 0 && section('Accounts', accountsWithSums(signal, prefixOf(text))),
    referenced?.length !== 0 && section('Payments by reference', make('p', 'about', LATEST_OWNER),
      foundPayments(signal, { reference_prefix: text }, (one) => one.status !== 'refused',
        'No accepted payment matches.')),
    identified?.length !== 0 && section('Payments by id',
      foundPayments(signal, { prefix, ...idEnd && { limit: 1000 } },
        (one) => one.id.endsWith(idEnd ?? ''))),
    matches.length === 0 && note('No account, payment id or reference of an accepted payment that '
      + 'you can see starts with this text.'),
    part(() => nearMatches(text, signal)),
    optionalSection('Refused with a longer reference', refusals(signal, REFUSALS_PAGE,
      ({ reference = '' }) => reference.length > text.length
        && reference.toLowerCase().startsWith(lower)))]
}
