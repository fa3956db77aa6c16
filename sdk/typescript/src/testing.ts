// A real, empty ledger for tests.
import { spawn } from 'node:child_process'
import type { Socket } from 'node:net'
import { Client } from './node.js'

export interface TestLedger {
  client: Client
  url: string
  /** Closes the client, stops the node and waits until its data is removed. */
  stop: () => Promise<void>
}

export interface TestLedgerOptions {
  /** The path of `payledgerd`. Default: the variable `PAYLEDGERD`, else a search of `PATH`. */
  program?: string | undefined
  /** The origins of web pages that may call the ledger. */
  origins?: readonly string[] | undefined
}

const START_MS_MAX = 30_000
const LOG_LENGTH_MAX = 2_000

/** Starts `payledgerd dev` on a free port. The node exits with this process at the latest. */
export async function startLedger(options: TestLedgerOptions = {}): Promise<TestLedger> {
  const { program = process.env.PAYLEDGERD || 'payledgerd', origins = [] } = options
  const child = spawn(program,
    ['dev', '--exit-with-stdin', ...origins.flatMap((origin) => ['--origin', origin])])
  const exited = new Promise((resolve) => child.on('close', resolve))
  const handles = [child, child.stdin, child.stdout, child.stderr] as Partial<Socket>[]
  let log = ''
  child.stderr.on('data', (chunk) => { log = `${log}${chunk}`.slice(-LOG_LENGTH_MAX) })
  let timer: ReturnType<typeof setTimeout> | undefined
  let url: string
  try {
    const line = await new Promise<string>((resolve, reject) => {
      let output = ''
      child.stdout.on('data', (chunk) => {
        output += String(chunk)
        if (output.includes('\n')) resolve(output.split('\n')[0])
      })
      child.on('error', (cause) => reject(new Error(`cannot run ${program}: ${cause.message}. ` +
        'Install payledger, or set PAYLEDGERD to the path of payledgerd', { cause })))
      void exited.then(() => reject(new Error(`${program} dev exited at start: ${log.trim()}`)))
      timer = setTimeout(() => reject(new Error(
        `${program} dev was not ready within ${START_MS_MAX} ms: ${log.trim()}`)), START_MS_MAX)
    })
    url = (JSON.parse(line) as { url: string }).url
  } catch (error) {
    child.kill()
    throw error
  } finally {
    clearTimeout(timer)
  }
  for (const handle of handles) handle.unref?.()
  const client = new Client({ nodes: [url], key: '' })
  const stop = async (): Promise<void> => {
    await client.close()
    for (const handle of handles) handle.ref?.()
    child.kill()
    await exited
  }
  return { client, url, stop }
}
