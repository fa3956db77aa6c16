// Follows the newest payment events. The node pushes them while a person could still read along.
// Above that rate the subscription is closed and the newest are sampled once a second, so neither
// the node nor the browser does work in proportion to the load. They are also sampled while
// no WebSocket can be opened, as behind some proxies.
import { connect, scan, sleep } from './api.js'
import { doubtScales } from './format.js'
/** @import { Payment } from './types.js' */

const FEED_ROWS = 20
const PUSHED_PER_SECOND_MAX = 200
const FEED_SILENCE_MS_MAX = 12000 // the node reports progress every 5 s
const types = ['posted', 'held', 'released', 'expired', 'raised', 'lowered', 'pending', 'approved',
  'refused'].map((one) => `payment.${one}`)

/** Returns an object that is kept current until the signal aborts. Its `events` are newest first,
 * and null until they have been read. @param {AbortSignal} signal */
export function followPayments(signal) {
  const feed = { state: 'Connecting', events: /** @type {Payment[] | null} */ (null) }
  /** Where to subscribe, or null to sample first. @type {object | null} */
  let position = null
  let isBlocked = false
  const newest = () => feed.events?.[0]?.seq ?? 0

  async function sample() {
    const { rows, seq } = await scan('event.list', { types, order: 'newest', limit: FEED_ROWS },
      (page) => page.events, signal)
    const fresh = rows.filter((one) => one.seq > newest())
    const busy = fresh.length === FEED_ROWS && Date.parse(fresh[0].time)
      - Date.parse(fresh[FEED_ROWS - 1].time) < 1000 * FEED_ROWS / PUSHED_PER_SECOND_MAX
    if (fresh.length > 0 || !feed.events) {
      feed.events = [...fresh, ...feed.events ?? []].slice(0, FEED_ROWS)
    }
    if (busy || isBlocked) feed.state = 'Sampled each second'
    if (!busy) position ??= { from: Math.max(seq, newest()) }
  }

  /** Resolves with the next state when the subscription is over. @returns {Promise<string>} */
  const listen = () => new Promise((resolve) => {
    const socket = connect({ types, ...position })
    let [heard, pushed] = [performance.now(), 0]
    isBlocked = true
    socket.addEventListener('open', () => { isBlocked = false })
    const end = (state = 'Reconnecting') => {
      clearInterval(timer)
      socket.close()
      if (!isBlocked) doubtScales()
      resolve(isBlocked ? feed.state : state)
    }
    const timer = setInterval(() => {
      pushed = 0
      if (signal.aborted || document.hidden) end('Connecting')
      else if (performance.now() - heard > FEED_SILENCE_MS_MAX) end()
    }, 1000)
    socket.onclose = () => end()
    socket.onmessage = ({ data }) => {
      const { id, method, params, error } = JSON.parse(data)
      heard = performance.now()
      if (error?.data.code === 'cursor_foreign') feed.events = position = null // after a restore
      if (error || method === 'ended') return end()
      if (id === 'event.subscribe') feed.state = 'Live'
      if (params) position = { cursor: params.cursor }
      if (method !== 'event' || params.seq <= newest()) return
      feed.events = [params, ...feed.events ?? []].slice(0, FEED_ROWS)
      if (++pushed <= PUSHED_PER_SECOND_MAX) return
      position = null
      end('Sampled each second')
    }
  })

  async function follow() {
    for (; !signal.aborted; await sleep(1000)) {
      if (document.hidden) continue
      if (!position || isBlocked) await sample().catch(() => { feed.state = 'Reconnecting' })
      if (position && !signal.aborted) feed.state = await listen()
    }
  }
  follow()
  return feed
}
