// The Payments page. The node applies the filters that it has an index for, and the page the rest.
import { read, session } from './api.js'
import { booksZone, loadBooks, zoneWarning } from './books.js'
import { addresses, choices, dateInput, dayOf, midnight, typedFields, zoned, zoneOf,
  zoneSelect } from './calendar.js'
import { folded, heading, idText, make, paged, part, section } from './dom.js'
import { capital, moment } from './format.js'
import { LATEST_OWNER, paymentRow, paymentRows } from './payments.js'
/** @import { Child, Payment, Route } from './types.js' */
/** @typedef {Record<'account' | 'reference' | 'status' | 'sender' | 'from' | 'to' | 'zone',
 *   string>} Filter */

const JOURNAL_ROWS = 25 // each may need a request of its own
const FILTERED_PAGE_ROWS = 500 // where the page drops most of them
const STATUSES = ['posted', 'refused', 'pending', 'held', 'captured', 'released', 'expired']
const ACCOUNT_PATTERN = /^([\w:.-]{0,64}|[\w:.-]{0,63}[:._-]\*)$/

/** Tests the account, the sender and the period. @param {Filter} filter @param {Payment} payment */
const isMatch = ({ account, sender, from, to }, payment) =>
  (!account || payment.legs.some(({ debit, credit }) => [debit, credit].some((id) =>
    account.endsWith('*') ? id.startsWith(account.slice(0, -1)) : id === account)))
  && (!sender || payment.by === sender) && (!from || Date.parse(payment.time) >= Date.parse(from))
  && (!to || Date.parse(payment.time) < Date.parse(to))

/** The events that can stand for a payment with the wanted status. @param {Filter} filter */
function eventTypes({ status, sender }) {
  if (!status) return [...STATUSES.filter((one) => one !== 'captured'), 'raised', 'lowered']
  if (status === 'captured' || (status === 'expired' && sender)) return ['held']
  return sender && ['posted', 'refused'].includes(status) ? [status, 'pending'] : [status]
}

/** Turns an event into its payment as it is now, or into nothing if another event stands for it.
 * The event of a decision names the approver, so a search by sender uses the submission instead.
 * @param {Filter} filter @param {Payment} event */
async function paymentOf({ sender }, event) {
  if (event.status !== 'held' && event.status !== 'pending') {
    return sender && event.pending_seq ? [] : [event]
  }
  const now = await read('payment.get', { id: event.id })
  return event.status === 'pending' && now.status !== 'pending' && !sender ? []
    : [{ ...now, time: event.time }]
}

/** @param {Filter} filter @param {string} empty */
const journalList = ({ zone, status }, empty) => ({ empty, least: JOURNAL_ROWS,
  heads: `Payment|Status|From|To|=Amount|Sent by|>Time (${zone})`,
  /** @param {Payment[]} payments */
  rowsOf: (payments) => paymentRows(payments.filter((one) => !status || one.status === status),
    (one) => [...paymentRow(one).slice(0, -1), senderOf(one), moment(zoned(one.time, zone))]) })

/** @param {Payment} payment @returns {Child} */
const senderOf = (payment) => 'cursor' in payment && payment.pending_seq
  ? payment.by && make('span', 'soft', 'decided by ', idText(payment.by))
  : payment.by && idText(payment.by)

/** @param {Filter} filter @param {AbortSignal} signal @param {string} empty */
function fromEvents(filter, signal, empty) {
  const { account, reference, sender, from, to } = filter
  const { rowsOf, ...list } = journalList(filter, empty)
  return paged('event.list', { order: 'newest', accounts: account ? [account] : null,
    types: eventTypes(filter).map((one) => `payment.${one}`), user: sender || null,
    from: from || null, to: to || null, limit: reference ? FILTERED_PAGE_ROWS : JOURNAL_ROWS },
  signal, { ...list, rows: async ({ events }) => rowsOf((await Promise.all(events
    .filter((one) => !reference || one.reference?.startsWith(reference))
    .map((one) => paymentOf(filter, one)))).flat()) })
}

/** @param {Filter} filter @param {object} index @param {AbortSignal} signal
 * @param {string} empty */
function fromIndex(filter, index, signal, empty) {
  const { rowsOf, ...list } = journalList(filter, empty)
  return paged('payment.list', { ...index, limit: 4 * JOURNAL_ROWS }, signal,
    { ...list, rows: ({ payments }) => rowsOf(payments
      .filter((one) => one.status !== 'refused' && isMatch(filter, one))) })
}

/** @param {Filter} filter @param {AbortSignal} signal */
function journalLists(filter, signal) {
  const { account, reference, status } = filter
  const none = `No payment${session.full ? '' : ' that you can see'} matches.`
    + (account.endsWith(':') ? ` For all accounts with this prefix, enter ${account}*` : '')
  const about = (/** @type {string} */ text) => make('p', 'about', text)
  if (reference && status !== 'refused') { // of refusals, the index has only those that waited
    return [about(`In the order of their references. ${LATEST_OWNER}`),
      fromIndex(filter, { reference_prefix: reference }, signal,
        status ? none : 'No accepted payment matches.'),
      !status && section('Refused payments',
        fromEvents({ ...filter, status: 'refused' }, signal, 'No refused payment matches.'))]
  }
  if (status !== 'held' && status !== 'pending') return [fromEvents(filter, signal, none)]
  return [about('The next deadline comes first.'), fromIndex(filter,
    { status, party: account && !account.endsWith('*') ? account : null }, signal, none)]
}

/** @param {URLSearchParams} query @param {ReturnType<typeof addresses>} address */
function journalForm(query, address) {
  const [account, reference, sender] = Object.entries({ account: 'id or seller:*',
    reference: 'starts with', sender: 'user' }).map(([id, placeholder]) => make('input', { id,
    placeholder, value: query.get(id) ?? '', spellcheck: false, autocapitalize: 'none',
    maxLength: 128 }))
  const status = make('select', { id: 'status' }, ...['', ...STATUSES].map((value) =>
    make('option', { value, selected: value === query.get('status') }, capital(value || 'any'))))
  const [from, to] = ['from', 'to'].map((name) => dateInput(name, query.get(name) ?? ''))
  const [fields, tz] = [[account, reference, status, sender, from, to], zoneSelect(zoneOf(query))]
  return make('form', { className: 'filters', onsubmit: (event) => {
    event.preventDefault()
    const hash = address(typedFields())
    if (hash === location.hash) session.dispatchEvent(new Event('changed'))
    else location.hash = hash
  } }, ...fields.map((one) => make('label', '', capital(one.id), one)),
  make('label', '', 'Time zone', tz),
  make('button', { id: 'apply', className: 'primary' }, 'Apply'))
}

/** @param {Route} route */
export async function paymentsView({ query, signal }) {
  await loadBooks()
  // A link with dates must mean the same days for everyone.
  if (!query.get('tz')) query.set('tz', booksZone())
  const [zone, address] = [zoneOf(query), addresses('payments', query)]
  const [account, reference, status, sender, from, to]
    = ['account', 'reference', 'status', 'sender', 'from', 'to'].map((one) => query.get(one) ?? '')
  const today = dayOf(zone, 0)
  const chosen = [account, reference, status, sender && `sent by ${sender}`, from && `from ${from}`,
    to && `to ${to}`].filter(Boolean).join(', ')
  return [heading('Payments'), folded(`Filters: ${chosen || 'none'}`, journalForm(query, address),
    make('div', 'bar', choices('Period', query, address, { 'All time': { from: '', to: '' },
      Today: { from: today, to: today },
      'This month': { from: dayOf(zone, 0, 1), to: dayOf(zone, 1, 0) },
      'Last month': { from: dayOf(zone, -1, 1), to: dayOf(zone, 0, 0) } }),
    make('a', { id: 'clear', href: '#payments', hidden: !chosen }, 'Clear the filters'))),
  (from || to) && zoneWarning(zone),
  sender && !session.full && make('p', 'about', 'Your API key sees no sender but its own user.'),
  part(async () => {
    if (!ACCOUNT_PATTERN.test(account)) {
      throw new Error('Enter an account id, or a pattern such as seller:*.')
    }
    if (status && !STATUSES.includes(status)) throw new Error('There is no such status.')
    if (from && to && from > to) throw new Error('The period ends before it starts.')
    return journalLists({ account, reference: reference.normalize(), status, sender, zone,
      from: from && midnight(from, zone), to: to && midnight(to, zone, 1) }, signal)
  })]
}
