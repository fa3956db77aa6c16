// Reads [{secret, headers, body}] and prints whether standardwebhooks accepts each of them.
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'

const { Webhook } = createRequire(new URL('../../sdk/', import.meta.url))('standardwebhooks')

console.log(JSON.stringify(JSON.parse(readFileSync(0, 'utf8')).map(({ secret, headers, body }) => {
  try {
    return Boolean(new Webhook(secret).verify(body, headers))
  } catch {
    return false
  }
})))
