// Converts between the application's values and the protocol's JSON.
import { AMOUNT_NAMES, PARAMETER_NAMES } from './generated/tables.js'

export type Fields = Record<string, unknown>

const DEPTH_MAX = 64
const INTEGER = /^-?[0-9]+$/

export function isObject(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

/** `JSON.stringify` for results and errors: it writes bigints as strings. */
export function stringify(value: unknown, space?: number | string): string {
  return JSON.stringify(value, (_, one: unknown) => typeof one === 'bigint' ? `${one}` : one, space)
}

/** Only own fields are sent, and a refund whose `amount` is a class's getter would refund all. */
function rejectInherited(value: Fields, path: string): void {
  if (Object.getPrototypeOf(value) === Object.prototype) return
  const own = Object.keys(value)
  for (const key of PARAMETER_NAMES) {
    if (key in value && !own.includes(key) && typeof value[key] !== 'function') {
      throw new TypeError(`${path ? `${path}.` : ''}${key} is inherited, such as a getter of a ` +
        'class: pass a plain object with the fields to send')
    }
  }
}

/** Copies a value into its wire form. `name` is its member name, or null inside metadata. */
function toWire(value: unknown, name: string | null, path: string, depth: number): unknown {
  if (value === undefined || value === null) return value
  if (typeof value === 'bigint') return value.toString()
  if (depth > DEPTH_MAX) throw new RangeError(`${path.slice(0, 60)}... is circular or too deep`)
  if (Array.isArray(value)) {
    return value.map((one, index) => toWire(one, name, `${path}[${index}]`, depth + 1))
  }
  if (name !== null && AMOUNT_NAMES.has(name) && value !== 'unlimited') {
    throw new TypeError(`${path} must be a bigint of minor units, not a ${typeof value}: ` +
      "for 19.99 write 1999n or parseAmount('19.99', 2)")
  }
  if (typeof value === 'string' || typeof value === 'boolean') return value
  if (typeof value === 'number') {
    // JSON.stringify would write null, which the ledger reads as an omitted field.
    if (!Number.isFinite(value)) throw new RangeError(`${path} must be finite, not ${value}`)
    return value
  }
  if (isObject(value) && typeof value.toJSON === 'function') {
    const json = (value as { toJSON(): unknown }).toJSON()
    if (json === null) throw new RangeError(`${path} is an invalid Date`)
    return toWire(json, name, path, depth + 1)
  }
  const kind = Object.prototype.toString.call(value).slice(8, -1)
  if (kind !== 'Object') throw new TypeError(`${path} is a ${kind}, which JSON cannot represent`)
  if (name !== null) rejectInherited(value as Fields, path)
  const copy: Fields = {}
  for (const key of Object.keys(value)) {
    const inner = name === null || key === 'metadata' ? null : key
    const one = toWire((value as Fields)[key], inner, path ? `${path}.${key}` : key, depth + 1)
    if (key === '__proto__') Object.defineProperty(copy, key, { value: one, enumerable: true })
    else copy[key] = one
  }
  return copy
}

/** Returns a copy of the parameters that `JSON.stringify` writes exactly. Throws on bad values. */
export function encode(params: unknown): Fields {
  if (!isObject(params)) throw new TypeError('the parameters must be an object')
  return toWire(params, '', '', 0) as Fields
}

/** Replaces the amounts in a parsed reply with bigints, in place. Metadata stays as it is. */
export function decode(value: unknown, name = ''): unknown {
  if (typeof value === 'string') {
    return AMOUNT_NAMES.has(name) && INTEGER.test(value) ? BigInt(value) : value
  }
  if (Array.isArray(value)) {
    for (let index = 0; index < value.length; index++) value[index] = decode(value[index], name)
  } else if (isObject(value)) {
    for (const key of Object.keys(value)) {
      if (key !== 'metadata' && key !== 'original_metadata') value[key] = decode(value[key], key)
    }
  }
  return value
}

export function byteLength(text: string): number {
  return /[\u0080-\uffff]/.test(text) ? new TextEncoder().encode(text).length : text.length
}
