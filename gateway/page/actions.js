// How the console changes something, and the actions that approve and freeze. Each action needs a
// confirmation by the person at the browser. No address triggers one, and a frame offers none.
import { LINEARIZABLE, codeOf, read, session, write } from './api.js'
import { effectiveFact } from './books.js'
import { byId, facts, failure, make, metadata, table, update } from './dom.js'
import { money, reason } from './format.js'
import { movingLegs, sideSum, total } from './legs.js'
/** @import { Account, Child, Payment } from './types.js' */

/** A double click, also one that began in another site's window, must not confirm. */
const CONFIRM_DELAY_MS = 600
/** The node forbids frames too, but a proxy may drop that header. */
const FRAMED = window.top !== window
const FROZEN_CHECKS_MAX = 32 // fewer than the burst of the lowest rate limit
const UNSETTLED = 'An earlier attempt had an unknown outcome. It may have taken effect, or may '
  + 'still arrive.'

/** `validate` throws if the user must correct the input. `run` returns the sentence that reports
 * the outcome. An error of `run` is `settled` if no attempt can take effect, and `repeatable` if
 * another attempt can then succeed.
 * @typedef {{ verb: string, title: string, danger?: boolean,
 *   details: () => Child[] | Promise<Child[]>, validate?: () => unknown,
 *   run: () => Promise<string> }} Action */

/** @param {Action} action @param {AbortSignal} signal */
function askToConfirm({ verb, title, danger, details, validate, run }, signal) {
  const state = make('div', '')
  const body = make('fieldset', '', make('p', 'note loading', 'Loading\u2026'))
  const cancel = make('button', { id: 'cancel', onclick: () => dialog.close() }, 'Cancel')
  const button = make('button',
    { id: 'confirm', className: danger ? 'danger' : 'primary', disabled: true }, verb)
  const dialog = make('dialog', { ariaLabel: title }, make('h2', '', title), body, state,
    make('div', 'buttons', cancel, button))
  const { key } = session
  const report = (/** @type {Child} */ what) => key === session.key && update(byId('notice'), what)
  let [sent, isUnsettled] = [false, false]
  button.onclick = async (event) => {
    if (!event.isTrusted) return
    try {
      validate?.()
    } catch (error) {
      return update(state, failure(error, true))
    }
    button.disabled = body.disabled = sent = true
    update(state)
    update(cancel, 'Close')
    try {
      report(await run())
      if (dialog.isConnected) dialog.close()
      else session.dispatchEvent(new Event('changed'))
    } catch (error) {
      const { message, settled, repeatable }
        = /** @type {Error & { settled?: boolean, repeatable?: boolean }} */ (error)
      const isUnknown = codeOf(error) === 'unknown'
      isUnsettled = isUnknown || (isUnsettled && !settled)
      const warning = isUnsettled && !isUnknown ? UNSETTLED : ''
      if (!dialog.isConnected) return report(`${title} ${warning} ${message}`)
      update(state, warning && make('p', 'alert warn', warning), failure(error, true))
      update(button, 'Try again')
      button.disabled = false
      button.hidden = !isUnsettled && !repeatable
      body.disabled = isUnsettled || !repeatable
    }
  }
  dialog.onclose = () => {
    dialog.remove()
    if ((sent || button.hidden) && !signal.aborted) session.dispatchEvent(new Event('changed'))
  }
  signal.addEventListener('abort', () => dialog.remove())
  body.oninput = () => update(state)
  Promise.resolve().then(details).then((children) => {
    body.replaceChildren(...make('div', '', ...children).childNodes)
    setTimeout(() => { button.disabled = sent }, CONFIRM_DELAY_MS)
  }, (error) => {
    update(body, failure(error))
    button.hidden = true
  })
  update(byId('notice'))
  document.body.append(dialog)
  dialog.showModal()
  cancel.focus()
}

/** @param {AbortSignal} signal @param {(Action | false)[]} actions */
export const actionButtons = (signal, ...actions) => !FRAMED && make('span', 'buttons',
  ...actions.map((action) => action && make('button', { name: action.verb.toLowerCase(),
    onclick: () => askToConfirm(action, signal) }, action.verb)))

/** @param {Payment} payment */
const paymentSummary = ({ id, legs, reference, by, force, original, ...rest }) => [
  table('From|To|=Amount',
    movingLegs(legs).map((leg) => [leg.debit, leg.credit, money(leg.amount, leg)])),
  facts('details', { 'Refund of': original && make('bdi', '', rest.original_reference ?? original),
    Reference: reference && make('bdi', '', reference), 'Sent by': by, ...effectiveFact(rest),
    Forced: force && 'Yes', Id: make('code', '', id), Metadata: metadata(rest) })]

/** @param {string} verb @param {Payment} payment */
const decisionTitle = (verb, { kind, legs }) =>
  `${verb} ${kind ? `the ${kind} of ` : ''}${total(legs)}?`

/** Warns if a freeze would refuse the payment, or may do so unseen. A freeze stops what lowers a
 * balance, and all use of that account's credit. @param {Payment} payment */
async function freezeWarning({ legs, force, use_expiring: usesCredit }) {
  if (force) return null
  const ids = [...new Set(legs.flatMap((leg) => [leg.debit, leg.credit]))]
  const seen = (await Promise.all(ids.slice(0, FROZEN_CHECKS_MAX).map((id) =>
    read('account.get', { id, ...LINEARIZABLE })
      .catch((error) => codeOf(error) === 'not_found' ? [] : Promise.reject(error))))).flat()
  const frozen = seen.find(({ id, state, normal }) => state === 'frozen' && (usesCredit
    ? id === legs.at(-1)?.debit
    : sideSum(legs, normal, id) < sideSum(legs, normal === 'debit' ? 'credit' : 'debit', id)))
  if (frozen) {
    return make('p', 'alert warn', `${frozen.id} is frozen, so the last approval refuses this `
      + 'payment for good. To pay it, have the account unfrozen first.')
  }
  return legs.some((leg) => !seen.some(({ id }) => id === leg.debit)) && make('p', 'alert warn',
    'You cannot see whether the payer is frozen. If so, the last approval refuses this payment for '
    + 'good.')
}

/** @param {Payment} payment @returns {Action} */
const approval = (payment) => ({ verb: 'Approve', title: decisionTitle('Approve', payment),
  details: async () => [make('p', '', 'The last required approval pays it at once.'),
    await freezeWarning(payment), ...paymentSummary(payment)],
  run: async () => {
    const { status, replayed } = await write('payment.approve', { id: payment.id }).catch(
      (error) => Promise.reject(!error.settled ? error : Object.assign(new Error('Nothing was '
        + `paid. The payment is refused for good: ${reason({ ...payment, error })}. To pay it, its `
        + 'sender must send a new one.'), { settled: true })))
    return status === 'pending' ? 'Your approval is recorded. The payment needs further approval.'
      : replayed ? 'The payment was already posted.' : 'Approved. The payment is posted.'
  } })

/** @param {Payment} payment @returns {Action} */
const rejection = (payment) => ({ verb: 'Reject', title: decisionTitle('Reject', payment),
  danger: true,
  details: () => [make('p', '', 'The payment is refused for good, and its money is freed.'),
    ...paymentSummary(payment)],
  run: async () => {
    const { replayed, error } = await write('payment.reject', { id: payment.id })
    return replayed ? `The payment was already refused: ${reason({ ...payment, error })}.`
      : 'Rejected. Nothing was paid.'
  } })

/** Returns a function that gives the user's buttons for a pending payment. They only spare the user
 * an error: the ledger checks the permission. @param {AbortSignal} signal */
export async function decisions(signal) {
  const [me, { rules }] = await Promise.all([session.identity, read('rule.list', { limit: 1000 })])
  return (/** @type {Payment} */ payment) => {
    // A rule that is not listed has ended, or concerns neither this user nor its accounts.
    const unlisted = session.full || payment.legs.every((leg) => !leg.credit_balance)
    const mine = (payment.approvals ?? []).filter(({ rule }) => session.key && (!me?.user
      || (rules.find(({ id }) => id === rule)?.approvers?.includes(me.user) ?? unlisted)))
    const isSender = Boolean(payment.by) && payment.by === me?.user
    const isDue = mine.some(({ by, need }) => !by.includes(me?.user ?? '') || by.length >= need)
    return actionButtons(signal, (mine.length > 0 || isSender || me?.role === 'admin')
      && rejection(payment), isDue && !isSender && approval(payment))
  }
}

/** The button that freezes or unfreezes the account, if the user has that permission.
 * @param {Account} account @param {AbortSignal} signal */
export async function freezeButton(account, signal) {
  const [me, freezes] = [await session.identity, account.state === 'open']
  const [verb, state] = freezes ? ['Freeze', 'frozen'] : ['Unfreeze', 'open']
  const allowed = !me || me.role === 'admin' || (freezes && me.role === 'operate')
    || Boolean(me.may?.includes(freezes ? 'freeze' : 'unfreeze'))
  return actionButtons(signal, allowed && account.state !== 'closed' && {
    verb, title: `${verb} ${account.id}?`, danger: freezes,
    details: () => [make('p', '', freezes ? 'The account can still receive money. It cannot pay, '
      + 'and its holds cannot be captured.' : 'The account can pay again at once.'),
    facts('details', { Tier: account.tier, Balance: money(account.posted, account),
      Held: money(account.held, account) })],
    run: async () => {
      // With if_seq, neither an old page nor a repetition undoes someone else's change.
      const { replayed } = await write('account.update',
        { id: account.id, state, if_seq: account.changed_seq }).catch((error) => {
        throw codeOf(error) !== 'changed_meanwhile' ? error : new Error('Nothing was changed, '
          + 'because the account has changed since this page was loaded. Look at it again.')
      })
      return `${account.id} ${replayed ? 'was already' : 'is now'} ${state}.`
    } })
}
