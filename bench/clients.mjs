// One run of bench/clients on Node.js. Prints the CPU microseconds per payment.
import process from 'node:process'
import { Client, newId } from '../sdk/typescript/dist/node.mjs'

const [url, coalesce, seconds, callers] = process.argv.slice(2)
const client = new Client({ nodes: url, key: '', coalesce: coalesce === '1' })

async function load() {
  const end = Date.now() + Number(seconds) * 1000
  let count = 0
  await Promise.all(Array.from({ length: Number(callers) }, async () => {
    while (Date.now() < end) {
      await client.pay({ id: newId(), debit: 'bank', credit: 'shop', amount: 1n })
      count += 1
    }
  }))
  return count
}

await load() // warm-up
const begin = process.cpuUsage()
const count = await load()
const { user, system } = process.cpuUsage(begin)
process.stdout.write(`${(user + system) / count}\n`)
await client.close()
