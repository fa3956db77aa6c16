// The runs of bench/clients on Node.js.
import process from 'node:process'
import { createInterface } from 'node:readline'
import { Client, newId } from '../sdk/typescript/dist/node.mjs'

const [url, callers] = process.argv.slice(2)
const clients = [false, true].map((coalesce) => new Client({ nodes: url, key: '', coalesce }))

async function load(client, end) {
  let count = 0
  await Promise.all(Array.from({ length: Number(callers) }, async () => {
    while (Date.now() < end) {
      await client.pay({ id: newId(), debit: 'bank', credit: 'shop', amount: 1n })
      count += 1
    }
  }))
  return count
}

for await (const line of createInterface({ input: process.stdin })) {
  const [coalesce, seconds] = line.split(' ').map(Number)
  const begin = process.cpuUsage()
  const count = await load(clients[coalesce], Date.now() + seconds * 1000)
  const { user, system } = process.cpuUsage(begin)
  process.stdout.write(`${(user + system) / count}\n`)
}
