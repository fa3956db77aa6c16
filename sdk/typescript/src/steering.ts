// Chooses the node of a client. sdk/conformance/cases_steering.py states the rule.
import type { Call } from './call.js'
import type { Fields } from './json.js'
import type { Lane } from './lanes.js'
import type { Settings } from './options.js'
import { Reading, after, probe } from './survey.js'
import type { Dial } from './survey.js'
import type { Reply } from './transport.js'

const REPLIES_MIN = 10 // before the first measurement, so that a short program has none
const INTERVAL_MS_MIN = 2_000
const INTERVAL_MS_MAX = 30_000
const PAUSE_MS_MAX = 300_000
const OVERLOAD_MS = 60_000
const MARGIN_MS = 2
const SURVEY_MS = 1_500
const IDLE_CHECK_MS = 100
const HOLD_MS = 200 // and four round trips
const EXTRA_REQUESTS_MAX = 64 // beyond the lanes' limits, to send held calls in their order

const below = (count: number): number => Math.floor(Math.random() * count)
const integer = (value: unknown): number => Number.isSafeInteger(value) ? value as number : 0

export class Steering {
  /** Only grows, so that attempts which fail together move the client once. */
  turn: number
  requests = 0
  wakes = 0
  /** Where failover alone would have put the client. */
  private home: number
  private target: number
  private readings: Reading[]
  private endSurvey: (() => void) | undefined
  private due = -Infinity
  private measuredAt = -Infinity
  private movedAt = -Infinity
  private pausedUntil = -Infinity
  private heldAt = -Infinity
  private intervalMs = INTERVAL_MS_MIN
  private pauseMs = INTERVAL_MS_MIN
  private writes = false
  private moved = false
  private replies = 0
  private term = 0
  private seq = 0
  /** The highest seq from the nodes that the client has moved away from. */
  private floor = 0
  /** The floor that each method has had a result for. */
  private readonly reached = new Map<string, number>()
  /** The attempts in flight, except polls. */
  private flying = 0
  private hold: { ms: number, timer: ReturnType<typeof setTimeout>,
    waiting: [lane: Lane, call: Call | undefined, wake: number][] } | undefined

  /** Without `dial`, the client only fails over. */
  constructor(readonly settings: Settings, private dial: Dial | undefined) {
    this.turn = this.home = this.target = settings.inOrder ? 0 : below(settings.nodes.length)
    this.readings = settings.nodes.map(() => new Reading())
    if (settings.inOrder || settings.nodes.length === 1) this.dial = undefined
    if (settings.fetch) this.dial = undefined // its connection attempts can keep the process alive
    if (!globalThis.AbortSignal?.timeout) this.dial = undefined // as in old DOM emulators
  }

  protected get here(): number {
    return this.turn % this.readings.length
  }

  /** Learns from a reply, and starts a measurement if one is due. */
  observe(turn: number, floor: number, call: Call, { result, error }: Reply): void {
    if (!this.dial) return
    const state = (error?.data ?? result) as Fields
    const now = this.now()
    this.seq = Math.max(this.seq, integer(state.seq))
    if (turn !== this.turn && this.moved) this.floor = Math.max(this.floor, integer(state.seq))
    else if (floor && !error) this.reached.set(call.method, floor)
    if (state.code === 'overloaded') this.overloaded()
    if (integer(state.term) > this.term) {
      this.term = integer(state.term)
      this.intervalMs = INTERVAL_MS_MIN
      this.due = Math.min(this.due, this.measuredAt + INTERVAL_MS_MIN)
    }
    if (call.write && !this.writes && !this.endSurvey) this.due = now
    this.writes ||= call.write
    if (++this.replies < REPLIES_MIN) return
    if (this.endSurvey || state.retryable || now < Math.max(this.due, this.pausedUntil)) return
    this.measuredAt = now
    this.due = now + this.intervalMs * (1 - Math.random() / 4)
    this.intervalMs = Math.min(4 * this.intervalMs, INTERVAL_MS_MAX)
    void this.survey(this.dial).then((readings) => {
      this.endSurvey = undefined
      if (this.dial && now >= this.pausedUntil) this.aim(this.choose(readings))
    }).catch(() => { this.endSurvey = undefined }) // an unhandled rejection would end the process
  }

  overloaded(): void {
    this.pausedUntil = Math.max(this.pausedUntil, this.now() + OVERLOAD_MS)
    let node = this.home
    while (node !== this.here && this.readings[node].tripMs === Infinity) {
      node = (node + 1) % this.readings.length
    }
    this.aim(node)
  }

  floorOf(call: Call): number {
    return call.write || (this.reached.get(call.method) ?? 0) >= this.floor ? 0 : this.floor
  }

  /** Counts an attempt that starts or ends. A move happens when none is in flight. */
  count(change: number): void {
    this.flying += change
    if (this.flying > 0 || this.target === this.here) return
    while (this.here !== this.target) this.turn++
    this.moved = true
    this.movedAt = this.now()
    this.floor = this.seq
    this.reached.clear()
    this.release()
  }

  /** Whether a call waits for a move. If so, its lane is resumed afterwards. */
  holds(lane: Lane, call: Call, queued: boolean): boolean {
    if (!this.hold) return false
    this.hold.waiting.push([lane, queued ? undefined : call, lane.wake])
    if (call.deadline - performance.now() < 2 * this.hold.ms) this.release()
    return true
  }

  close(): void {
    this.dial = undefined
    this.endSurvey?.()
    this.aim(this.here)
  }

  protected failOver(): void {
    const now = this.now()
    if (this.home === this.here) this.home = (this.home + 1) % this.readings.length
    this.turn++
    if (now - this.movedAt > INTERVAL_MS_MAX) this.pauseMs = INTERVAL_MS_MIN
    else if (this.moved) this.pauseMs = Math.min(2 * this.pauseMs, PAUSE_MS_MAX)
    if (this.measuredAt > -Infinity) {
      this.pausedUntil = Math.max(this.pausedUntil, now + this.pauseMs)
    }
    this.moved = false
    this.due = now
    this.term = this.seq = this.floor = 0 // the ledger may have been restored
    this.aim(this.here)
  }

  private now(): number {
    return performance.now()
  }

  private async survey(dial: Dial, limitMs = SURVEY_MS, idleMs = IDLE_CHECK_MS):
  Promise<Reading[]> {
    const { settings } = this
    const stops = settings.nodes.map(() => [new AbortController(), new AbortController()])
    const readings = settings.nodes.map(() => new Reading())
    const watch = (requests: number): () => void => after(idleMs, () => {
      if (this.flying === 0 && requests === this.requests) stops.forEach(([, idle]) => idle.abort())
      else try { cancelWatch = watch(this.requests) } catch { this.endSurvey?.() }
    })
    let cancelWatch = watch(this.requests)
    const cancelLimit = after(limitMs, () => {
      cancelWatch() // at once, because a fake clock may run all its timers before any promise
      this.endSurvey?.()
    })
    await new Promise<unknown>((resolve) => {
      this.endSurvey = () => resolve(undefined)
      void Promise.allSettled(stops.map(async ([end, idle], at) => {
        const url = settings.nodes[at].replace(/^ws/, 'http').replace(/v1$/, 'readyz')
        await probe(dial(settings, url, end.signal, idle.signal), readings[at])
      })).then(resolve)
    })
    cancelLimit()
    cancelWatch()
    for (const stop of stops.flat()) stop.abort()
    return readings
  }

  private choose(readings: Reading[]): number {
    const { here } = this
    const trips = readings.map((one, at) => {
      const old = this.readings[at]
      one.names = old.names.size > 1 ? old.names : new Set([...one.names, ...old.names])
      one.opaque ||= one.names.size > 1 // a load balancer
      return Math.min(one.tripMs, old.tripMs)
    })
    this.readings = readings
    const ready = readings.flatMap((one, at) => one.tripMs < Infinity && !one.opaque ? at : [])
    if (readings[here].opaque || ready.length === 0) return here
    const best = Math.min(...ready.map((at) => trips[at]))
    const leads = (at: number): boolean => this.writes && readings[at].leads && ready.includes(at)
    let near = [...ready, here].filter((at) => trips[at] - best <=
      (MARGIN_MS + best / 8) * (at === here ? 2 : 1) * (leads(at) ? 2 : 1))
    if (near.some(leads)) near = near.filter(leads)
    return near.includes(here) ? here : near[below(near.length)]
  }

  /** Holds new calls back for a short time, so that a busy client can move too. */
  private aim(node: number): void {
    const repeated = node === this.target && this.now() < this.heldAt + INTERVAL_MS_MIN
    this.target = node
    this.count(0)
    if (node === this.here) return this.release()
    if (this.hold || repeated) return
    const ms = HOLD_MS + 4 * Math.max(0, ...this.readings.map((one) => one.tripMs).filter(isFinite))
    this.heldAt = this.now()
    this.hold = { ms, timer: setTimeout(() => this.release(), ms), waiting: [] }
  }

  private release(): void {
    if (!this.hold) return
    const { timer, waiting } = this.hold
    clearTimeout(timer)
    this.hold = undefined
    let extra = EXTRA_REQUESTS_MAX
    waiting.sort((a, b) => a[2] - b[2]) // as they would have been sent without the move
    waiting.forEach(([lane, call], at) => {
      if (call && !call.done) lane.queue.add(call)
      if (waiting[at + 1]?.[0] !== lane) lane.dispatch(extra-- > 0)
    })
  }
}

/** Makes a stale or min_seq read include `floor`. Invalid parameters stay as they are. */
export function withFloor(params: string, floor: number): string {
  const { stale = null, min_seq: least = null, ...rest } = JSON.parse(params) as Fields
  if (integer(rest.from) > floor) return params // with min_seq, event.list would wait for that seq
  const lower = least === integer(least) && least >= 0 && least < floor
  return (stale === true && least === null) || (stale === null && lower)
    ? JSON.stringify({ ...rest, min_seq: floor }) : params
}
