import type { ErrorCode, ErrorData, PaymentCreateResult } from './generated/types.js'

/** The protocol's error codes, and those of the client. A newer server may send others. */
export type Code =
  ErrorCode | 'unreachable' | 'closed' | 'aborted' | 'pending' | 'ended' | (string & {})

export interface ErrorDetails {
  code: Code
  data?: Partial<ErrorData> | undefined
  id?: string | undefined
  cause?: unknown
}

/** The base class of every failure that the ledger or the network causes. */
export class LedgerError extends Error {
  override name = 'LedgerError'
  readonly code: Code
  /** The protocol's `error.data`. Empty if no node answered. */
  readonly data: Partial<ErrorData>
  /** The id of the payment, if the call was about one. */
  readonly id: string | undefined

  constructor(message: string, { code, data = {}, id, cause }: ErrorDetails) {
    super(message.includes(`(${code})`) ? message : `${message} (${code})`,
      cause === undefined ? undefined : { cause })
    this.code = code
    this.data = data
    this.id = id
  }
}

/** A final answer: do not repeat the call. `data.recorded` says whether the id is consumed. */
export class Refused extends LedgerError {
  override name = 'Refused'
}

/** No final answer arrived in time, and this call changed nothing. Retry with the same id. */
export class Unavailable extends LedgerError {
  override name = 'Unavailable'
}

/** The write may have been executed, or may still be. Send a payment again with the same id. */
export class OutcomeUnknown extends LedgerError {
  override name = 'OutcomeUnknown'
}

/** The payment is pending approval and is not paid. Follow the events, or send it again later. */
export class Pending extends LedgerError {
  override name = 'Pending'
  readonly result: PaymentCreateResult

  constructor(result: PaymentCreateResult) {
    super(`payment ${result.id} is ${result.status}, not posted: it needs approval`,
      { code: 'pending', id: result.id })
    this.result = result
  }
}
