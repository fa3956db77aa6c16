// Sums of balances. The node adds them up at one seq, so they do not depend on the rows shown.
import { read, session } from './api.js'
import { make, part } from './dom.js'
import { counted, money } from './format.js'
/** @import { Results } from './types.js' */

const SUM_CALLS_MAX = 5000 // each reads up to 4,096 accounts and records
const PREFIX_ACCOUNTS = 200 // if there are no more, they name the currencies to add up
const PREFIX_CURRENCIES_MAX = 30

/** @param {object} params @param {AbortSignal} signal */
export async function wholeSum(params, signal) {
  for (let calls = 0, cursor = null; calls < SUM_CALLS_MAX; calls++) {
    signal.throwIfAborted()
    /** @type {Results['account.sum']} */
    const sum = await read('account.sum', { ...params, cursor })
    if (!(cursor = sum.cursor)) return sum
  }
  throw new Error('There are too many accounts to add up here. Use a longer prefix.')
}

/** One sum for each currency and normal side, because assets and debts must not be added.
 * @param {string} prefix @param {AbortSignal} signal */
export const prefixSums = (prefix, signal) => part(async () => {
  const { accounts, cursor, seq } = await read('account.list', { prefix, limit: PREFIX_ACCOUNTS })
  const codes = cursor === null ? [...new Set(accounts.map((one) => one.currency))]
    : (await read('currency.list', { limit: PREFIX_CURRENCIES_MAX + 1 })).currencies
      .filter((one) => one.created_seq <= seq).map((one) => one.code)
  const sums = []
  for (const currency of codes.slice(0, PREFIX_CURRENCIES_MAX)) {
    const sum = await wholeSum({ prefix, currency, at: seq }, signal)
    for (const [normal, side] of Object.entries(
      { '': sum.credit_normal, 'debit-normal ': sum.debit_normal })) {
      if (!side?.accounts) continue
      sums.push(make('div', '',
        make('dt', '', `Balance of ${counted(side.accounts, `${normal}account`)}`),
        make('dd', '', money(side.posted, sum),
          side.held !== '0' && make('small', '', `${money(side.held, sum)} of it is held`))))
    }
  }
  return [sums.length > 0 && make('dl', { id: 'sums', className: 'figures' }, ...sums),
    sums.length > 0 && !session.full
      && make('p', 'about', 'Only the accounts that you can see count.'),
    codes.length > PREFIX_CURRENCIES_MAX && make('p', 'alert warn', 'Only the first '
      + `${PREFIX_CURRENCIES_MAX} currencies are added up here. Finance has all of them.`)]
})
