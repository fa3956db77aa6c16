// Runs the TypeScript library for the conformance suite: JSON lines of commands and answers.
import { createRequire } from 'node:module'
import { createInterface } from 'node:readline'
import process from 'node:process'
import { inspect } from 'node:util'
import * as library from 'payledger'

const warnings = []
console.warn = (text) => warnings.push(text)
const clients = new Map()
const retries = new Map()
const controllers = new Map()
const camel = (name) => name.replace(/_(.)/g, (_, letter) => letter.toUpperCase())
const milliseconds = (seconds) => seconds === undefined ? undefined : seconds * 1000

// The time limit of an attempt is no option of the library, so this reaches into it.
const inner = createRequire(createRequire(import.meta.url).resolve('payledger'))('./flight.js')
const { Flight, Route } = inner
const fly = Flight.prototype.run
let attemptFactor = 1
Flight.prototype.run = function () {
  this.attemptMs *= attemptFactor
  return fly.call(this)
}

const routes = new Map()
let opening
inner.Route = class extends Route {
  constructor(...all) {
    super(...all)
    routes.set(opening, this)
  }
}

function revive(_, value) {
  if (value?.$int) return BigInt(value.$int)
  if (value?.$float) return Number(value.$float)
  return value?.$time ? new Date(value.$time) : value
}

function describe(error) {
  const kind = error instanceof RangeError ? 'ValueError'
    : error?.name === 'AbortError' ? 'Cancelled' : error?.name
  const { code, data, id, message, result, cause } = error
  return { error: kind, code, data, id, message, result,
    cause: cause instanceof library.LedgerError ? describe(cause) : undefined,
    leaks: /plk1_\w/.test(inspect(error, { depth: 9, showHidden: true })) }
}

async function outcome(action) {
  try {
    return { value: await action() ?? null }
  } catch (error) {
    return describe(error)
  }
}

function invoke(client, { method, params, timeout, tag, raw, mutate }) {
  const options = { timeoutMs: milliseconds(timeout) }
  if (tag) {
    if (!controllers.has(tag)) controllers.set(tag, new AbortController())
    options.signal = controllers.get(tag).signal
  }
  if (raw) return client.call(method, params, options)
  const [group, name] = method.split('.')
  const result = name ? client[group][name](params, options) : client[camel(group)](params, options)
  if (mutate) params.metadata.changed = true
  return result
}

const commands = {
  open({ client, options: { timeout, fetch: useFetch, in_order: inOrder, ...options }, own }) {
    opening = client
    const create = (all) => own ? library.Client.withKey(own[0], all) : new library.Client(all)
    retries.set(client, 0)
    clients.set(client, create({ ...options, inOrder, timeoutMs: milliseconds(timeout),
      fetch: useFetch ? fetch : undefined,
      onRetry() {
        retries.set(client, retries.get(client) + 1)
        throw new Error('a faulty hook must not fail the call')
      } }))
    return inspect(clients.get(client), { depth: 9, showHidden: true })
  },
  async calls({ client, calls, width }) {
    const outcomes = []
    let next = 0
    await Promise.all(Array.from({ length: width }, async () => {
      for (let at; (at = next++) < calls.length;) {
        outcomes[at] = await outcome(() => invoke(clients.get(client), calls[at]))
      }
    }))
    return outcomes
  },
  async iterate({ client, call, pages, take }) {
    const listing = invoke(clients.get(client), call)
    const items = []
    for await (const item of pages ? listing.pages() : listing) {
      if (items.push(item) === take) break
    }
    return items
  },
  scale: ({ client, code }) => clients.get(client).scale(code),
  cancel: ({ tags }) => tags.forEach((tag) => controllers.get(tag).abort()),
  close: ({ client }) => clients.get(client).close(),
  stretch({ factor }) { attemptFactor = factor },
  /** Stops the clock of the client's steering, and replaces the measured round trips. */
  pretend({ client, now, trips }) {
    const route = routes.get(client)
    route.now = () => now * 1000
    route.survey = async (dial) => (await Route.prototype.survey.call(route, dial, 60_000, 60_000))
      .map((one, at) => one.tripMs < Infinity ? { ...one, tripMs: trips[at] } : one)
  },
  measuring: ({ client }) => routes.get(client).endSurvey !== undefined,
  measured: ({ client }) => routes.get(client).measuredAt > -Infinity,
  warnings: () => warnings.splice(0),
  retries: ({ client }) => retries.get(client),
  apply: ({ name, inputs }) => Promise.all(inputs.map((input) =>
    outcome(() => library[camel(name)](...input)))),
}

createInterface({ input: process.stdin }).on('line', async (line) => {
  const command = JSON.parse(line, revive)
  const answer = { number: command.number, ...await outcome(() => commands[command.op](command)) }
  const text = JSON.stringify(answer, (_, one) => typeof one === 'bigint' ? `$int${one}` : one)
  process.stdout.write(`${text.replace(/"\$int(-?[0-9]+)"/g, '$1')}\n`)
}).on('close', () => process.exit())
