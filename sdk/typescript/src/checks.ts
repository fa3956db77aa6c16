// Rejects a missing value before anything is sent, wherever it would move more money or leave more
// rights. Nodes before 0.7.0 accept all of these requests, so the library cannot rely on them.
import { ADVICE, NOT_NULL } from './generated/tables.js'
import { isObject } from './json.js'
import type { Fields } from './json.js'

export function objects(value: unknown): Fields[] {
  return Array.isArray(value) ? value.filter(isObject) : []
}

function checkNulls(owner: string, fields: Fields, path: string): void {
  const names = [...NOT_NULL[owner] ?? []]
  if (fields.refund ?? fields.capture) names.push('amount', 'amounts')
  if (fields.up_to || objects(fields.legs).some((leg) => leg.up_to)) names.push('total')
  for (const name of names) {
    if (name in fields && (fields[name] ?? null) === null) {
      throw new TypeError(
        `${path}${name} must not be ${String(fields[name])}: pass a value, or omit the field`)
    }
  }
  for (const name of ['items', 'legs', 'conditions']) {
    objects(fields[name]).forEach((one, at) => checkNulls(name, one, `${path}${name}[${at}].`))
  }
}

/** Returns the fields to send, or throws a TypeError. */
export function checked(method: string, fields: Fields): Fields {
  const need = (name: string): void => {
    if ((fields[name] ?? null) === null) {
      throw new TypeError(`${method} needs the field ${name}: ${ADVICE[name]}`)
    }
  }
  checkNulls(method, fields, '')
  if (method === 'user.create') need('role')
  if (method === 'mandate.create' || method === 'rule.create') {
    need('max')
    if (method === 'mandate.create' && fields.max === 'unlimited') {
      return { ...fields, max: undefined }
    }
    need('per')
    if (Array.isArray(fields.approvers) && fields.approvers.length > 1) need('need')
  }
  return fields
}

export function checkAmount(name: string, fields: Fields): void {
  if ((fields.amount ?? fields.amounts ?? null) !== null) return
  if (name === 'refundAmount' || name === 'captureAmount') {
    const verb = name.replace('Amount', '')
    throw new TypeError(`${name} needs an amount; to ${verb} everything, use ${verb}All`)
  }
  if (name === 'lower') {
    throw new TypeError('lower needs an amount; to free everything, use release')
  }
}
