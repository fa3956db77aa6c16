// The protocol's types, taken from the client library. On the wire, amounts are strings.
import type * as t from '../../sdk/typescript/src/generated/types.js'

type Wire<T> = T extends bigint ? string : T extends object ? { [K in keyof T]: Wire<T[K]> } : T

export type Account = Wire<t.Account>
export type AccountUpdate = Wire<t.AccountUpdatedEvent>
export type Identity = { user?: string, role: string, key_number?: number, may?: string[] }
/** The console adds `hold_end` to a refusal with `hold_ended`. */
export type Payment = Wire<t.Payment> & { hold_end?: string }
export type Status = t.ClusterStatusResult
export type Results = Wire<{
  'account.get': t.AccountGetResult
  'account.list': t.AccountListResult
  'account.statement': t.AccountStatementResult
  'account.sum': t.AccountSumResult
  'account.update': t.AccountUpdateResult
  'cluster.clients': t.ClusterClientsResult
  'cluster.status': t.ClusterStatusResult
  'currency.list': t.CurrencyListResult
  'event.list': Omit<t.EventListResult, 'events'> & { events: t.PaymentEvent[] }
  'key.end': t.KeyEndResult
  'ledger.totals': t.LedgerTotalsResult
  'mandate.list': t.MandateListResult
  'payment.approve': t.PaymentApproveResult
  'payment.create': t.PaymentCreateResult
  'payment.get': t.PaymentGetResult
  'payment.list': t.PaymentListResult
  'payment.reject': t.PaymentRejectResult
  'payment.simulate': t.PaymentSimulateResult
  'period.get': t.PeriodGetResult
  'rule.list': t.RuleListResult
  'user.list': t.UserListResult
}>
export type List = Extract<keyof Results, `${string}.${'list' | 'statement' | 'totals'}`>
export type Child = Node | string | null | undefined | false
/** The address `#view/id?query`. The signal aborts when the user leaves the view. */
export type Route = { id: string, query: URLSearchParams, signal: AbortSignal }
/** A chart's line. A null value is a gap, and `text` gives the exact value at an index. */
export type Series = { name: string, values: (number | null)[], text: (index: number) => string }
