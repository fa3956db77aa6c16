// Measures one address with requests for /readyz.
import type { Settings } from './options.js'

const SAMPLES = 5 // on one connection; the fastest counts

/** What one address has answered. */
export class Reading {
  /** Infinite unless the node is ready. */
  tripMs = Infinity
  leads = false
  /** It does not say which node it is. */
  opaque = false
  names = new Set<unknown>()
}

/**
 * Returns a function that requests the URL. `end` closes the connection. `idle` says that the
 * client has no calls, so that whatever would keep the process alive must stop.
 */
export type Dial = (settings: Settings, url: string, end: AbortSignal, idle: AbortSignal) =>
() => Promise<[status: number | undefined, role: unknown, name: unknown]>

/**
 * Starts a timer that keeps no process alive, and returns a function that cancels it. A measurement
 * outlives its call, so with setTimeout a test's fake clock would count, run or discard its timers.
 */
export function after(ms: number, run: () => void): () => void {
  const signal = AbortSignal.timeout(ms)
  signal.addEventListener('abort', run)
  return () => signal.removeEventListener('abort', run)
}

export async function probe(get: ReturnType<Dial>, reading: Reading): Promise<void> {
  for (let count = 0; count < SAMPLES; count++) {
    const begin = performance.now()
    const [status, role, name] = await get()
    if (status !== 200 || !role) {
      reading.tripMs = Infinity
      reading.opaque = status !== 503
      return
    }
    reading.tripMs = Math.min(reading.tripMs, performance.now() - begin)
    reading.leads = role === 'leader'
    reading.names.add(name)
  }
}
