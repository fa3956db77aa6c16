const SCALE_MAX = 18

function checkScale(scale: number): void {
  if (typeof scale !== 'number') throw new TypeError(`scale must be a number, not ${typeof scale}`)
  if (!Number.isInteger(scale) || scale < 0 || scale > SCALE_MAX) {
    throw new RangeError(`scale must be an integer from 0 to ${SCALE_MAX}, not ${scale}`)
  }
}

/** Converts decimal text to minor units, and never rounds: `parseAmount('19.99', 2)` is `1999n`. */
export function parseAmount(text: string, scale: number): bigint {
  checkScale(scale)
  if (typeof text !== 'string') {
    throw new TypeError(`the amount must be a string such as '19.99', not a ${typeof text}`)
  }
  if (!/^-?[0-9]+(\.[0-9]+)?$/.test(text)) {
    throw new RangeError(`${JSON.stringify(text)} is not a decimal amount such as '19.99'`)
  }
  const [whole, written = ''] = text.split('.')
  const decimals = /^0*$/.test(written.slice(scale)) ? written.slice(0, scale) : written
  if (decimals.length > scale) throw new RangeError(`${text} has more than ${scale} decimals`)
  return BigInt(whole + decimals.padEnd(scale, '0'))
}

/** Converts minor units to decimal text: `formatAmount(1999n, 2)` is `'19.99'`. */
export function formatAmount(amount: bigint, scale: number): string {
  checkScale(scale)
  if (typeof amount !== 'bigint') {
    throw new TypeError(`the amount must be a bigint of minor units, not a ${typeof amount}`)
  }
  const digits = (amount < 0n ? -amount : amount).toString().padStart(scale + 1, '0')
  const text = scale === 0 ? digits : `${digits.slice(0, -scale)}.${digits.slice(-scale)}`
  return amount < 0n ? `-${text}` : text
}
