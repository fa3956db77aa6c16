// The smoke test that runs in a browser, on the build that bundlers select.
import { Client, Refused, idFrom, newId } from '../typescript/dist/esm/index.js'

function check(holds, what) {
  if (!holds) throw new Error(`failed: ${what}`)
}

export async function smoke({ nodes, key, bank, shop }) {
  const client = new Client({ nodes, key, timeoutMs: 60_000 })
  const amount = 2n ** 100n + 1n
  const ids = Array.from({ length: 50 }, (_, at) => at % 2 ? newId() : idFrom(newId(), 'order'))
  const before = await client.account.get({ id: shop })
  await Promise.all(ids.map((id) => client.pay({ id, debit: bank, credit: shop, amount })))
  const after = await client.account.get({ id: shop })
  check(after.posted - before.posted === 50n * amount, 'the balance is exact')
  const tooMuch = { id: newId(), debit: shop, credit: bank, amount: amount * 999n }
  const refusal = await client.pay(tooMuch).catch((error) => error)
  check(refusal instanceof Refused && refusal.data.available === after.posted, 'a typed refusal')
  const seen = []
  for await (const event of client.follow({ from: before.seq, types: ['payment.posted'] })) {
    if (seen.push(event.id) === ids.length) await client.close()
  }
  check(`${seen.sort()}` === `${[...ids].sort()}`, 'each event arrives once')
  const stranger = new Client({ nodes, key: `plk1_${'A'.repeat(43)}`, timeoutMs: 60_000 })
  const denial = await stranger.account.get({ id: shop }).catch((error) => error)
  check(denial.code === 'key_unknown', 'a wrong key is named')
  return ids
}
