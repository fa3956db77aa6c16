// The cluster's health, charts, nodes and clients, from `cluster.*` and `/metrics`.
import { busiestClients, codeOf, request } from './api.js'
import { chart } from './chart.js'
import { badge, facts, heading, make, note, section, table, update } from './dom.js'
import { bytes, capital, duration, grouped, moment } from './format.js'
/** @import { Route, Status } from './types.js' */

const HISTORY_MS_MAX = 300000
const AVERAGED_SAMPLES = 5
const SAMPLE_GAP_MS_MAX = 5000 // a line is interrupted where samples are further apart
const BUCKET = /^payledger_request_seconds_bucket\{class="pay",le="(.+)"\} (\d+)$/gm

/** A bucket is an upper bound in ms and a cumulative count.
 * @typedef {{ at: number, status: Status, buckets: number[][] }} Sample */
/** @type {Sample[]} */
export const samples = []
const sampled = new EventTarget()
export const selfOf = (/** @type {Status} */ status) =>
  status.nodes.find((one) => one.id === status.node)

/** Adds a sample, and redraws everything that watches. @param {Status} status */
export async function record(status) {
  const at = Date.now()
  const metrics = document.hidden ? '' : (await request('/metrics')).text
  const buckets = [...metrics.matchAll(BUCKET)].map(([, le, count]) => [1000 * +le, +count])
  const last = samples.at(-1)
  // The counters start again with the node, and the computer's clock can step back.
  if (last && (last.at >= at || selfOf(last.status)?.started !== selfOf(status)?.started)) {
    samples.length = 0
  }
  samples.push({ at, status, buckets })
  while (samples[0].at < at - HISTORY_MS_MAX) samples.shift()
  sampled.dispatchEvent(new Event('sample'))
}

/** Calls `draw` now and after each sample.
 * @param {AbortSignal} signal @param {(status: Status) => unknown} draw */
export function watch(signal, draw) {
  const call = () => samples.length > 0 && draw(samples[samples.length - 1].status)
  sampled.addEventListener('sample', call, { signal })
  call()
}

/** @typedef {(now: Sample, then: Sample) => number | null} Measure */
/** @param {string} counter @returns {Measure} */
const rate = (counter) => (now, then) => now === then ? null : Math.max(0,
  1000 * (now.status.counters[counter] - then.status.counters[counter]) / (now.at - then.at))

/** Interpolates within a bucket, as Prometheus does. @param {number} share @returns {Measure} */
const quantile = (share) => (now, then) => {
  const counts = now.buckets.map(([, count], index) => count - then.buckets[index]?.[1])
  const rank = share * counts[counts.length - 1]
  if (!(rank > 0)) return null
  const index = counts.findIndex((count) => count >= rank)
  const [low, below] = index > 0 ? [now.buckets[index - 1][0], counts[index - 1]] : [0, 0]
  const high = now.buckets[index][0] || low // the last bucket has no bound
  return low + (high - low) * (rank - below) / (counts[index] - below)
}

/** @param {number} id @returns {Measure} */
const lag = (id) => ({ status }) => status.leader === null ? null
  : status.nodes.find((one) => one.id === id && one.reachable)?.behind_seconds ?? null

/** @param {AbortSignal} signal */
function charts(signal) {
  /** @param {string} title @param {string} unit @param {string} none the text for a gap
   * @param {(status: Status) => [string, Measure][]} measures */
  const live = (title, unit, none, measures) => {
    const { figure, draw } = chart(title, unit, { top: 3 })
    watch(signal, (status) => {
      const times = samples.map((one) => one.at)
      draw(times, measures(status).map(([name, measure]) => {
        const values = samples.map((now, index) => now.at - times[index - 1] > SAMPLE_GAP_MS_MAX
          ? null : measure(now, samples[Math.max(0, index - AVERAGED_SAMPLES)]))
        return { name, values, text: (index) => values[index] === null ? none
          : grouped(+values[index].toFixed(values[index] < 100 ? 1 : 0)) }
      }), Math.min(times[0], times[times.length - 1] - 60000))
    })
    return figure
  }
  return make('div', 'charts',
    live('Payments', 'per second', '\u2013', () => [['', rate('payments_posted')]]),
    live('Refusals', 'per second', '\u2013', () => [['', rate('payments_refused')]]),
    live('Latency', 'ms, at this node', 'idle',
      () => [['p50', quantile(0.5)], ['p99', quantile(0.99)]]),
    live('Replication lag', 'seconds', '?',
      (status) => status.nodes.map(({ id }) => [`node ${id}`, lag(id)])))
}

/** @param {Status['nodes'][0]} node @param {Status} status */
function nodeRow(node, status) {
  const name = `Node ${node.id}${node.id === status.node ? ' (this)' : ''}`
  if (!node.reachable) {
    return [name, make('span', '', badge('unreachable', 'bad'),
      node.heard && make('small', '', `since ${moment(node.heard)}`))]
  }
  const mark = (/** @type {string} */ code, /** @type {string} */ text) =>
    status.problems.some((one) => one.code === code && one.node === node.id)
      ? badge(`${text} !`, 'warn') : text
  const now = Date.parse(selfOf(status)?.heard ?? '')
  return [name, badge(node.role),
    status.leader !== null && mark('node_behind', `${node.behind_seconds} s`),
    mark('digest_differs', `${node.digest.slice(0, 8)} at ${node.seq}`),
    mark('disk_low', bytes(node.disk_free_bytes)),
    mark('memory_high', `${bytes(node.memory_bytes)} of ${bytes(node.memory_limit_bytes)}`),
    mark('clock_off', duration(node.clock_offset_ns / 1e6)),
    node.certificate_ends
      && mark('certificate_ends', duration(Date.parse(node.certificate_ends) - now)),
    node.version, node.started && duration(now - Date.parse(node.started))]
}

/** The problems without those that repeat the summary, because they lag behind it. */
export const problemsOf = (/** @type {Status} */ status) =>
  status.problems.filter((one) => !['payments_stopped', 'no_spare'].includes(one.code))

export const problemItem = (/** @type {Status['problems'][0]} */ { over, severity, text, help }) =>
  make('li', '', over ? badge('resolved') : badge(severity), ` ${capital(text)} `,
    !over && make('small', '', `See ${help}`))

const hiddenCluster = () => note('Your API key may not see the totals, charts and nodes. '
  + 'They need read access to all accounts.')

/** Asks once for each sample, and no more after the key was found to lack the role.
 * @param {AbortSignal} signal */
function clientsTable(signal) {
  const box = make('div', { id: 'clients' })
  let asks = true
  watch(signal, async () => {
    if (!asks) return
    asks = false
    try {
      const { clients } = await busiestClients()
      update(box, table('User|>Connections|>Subscriptions|>Requests per second|>Rejections|>Memory|'
        + 'Address', clients.map((one) => [
        one.user ? `${one.delegates ? 'Delegates of ' : ''}${one.user}` : 'No API key',
        grouped(one.connections), grouped(one.subscriptions), grouped(one.requests_per_second),
        grouped(one.rejections), bytes(one.memory_bytes), one.address])))
      asks = true
    } catch (error) {
      asks = codeOf(error) !== 'not_allowed'
      update(box, note(asks ? 'No response.' : 'This needs the role operate or admin.'))
    }
  })
  return box
}

/** @param {Status} status */
const lastCheck = ({ backup_check: check }) => !check ? 'None'
  : `${check.passed ? 'Passed' : 'Failed'} ${duration(1000 * check.age_seconds)} ago`

/**
 * @param {Status} status
 * @returns {Record<string, string>}
 */
const offSite = ({ off_site: copy }) => !copy ? {} : { 'Off-site copy':
  copy.age_seconds === undefined ? 'None' : `${duration(1000 * copy.age_seconds)} old` }

/** @param {Route} route */
export async function clusterView({ signal }) {
  if (samples.length === 0) return [heading('Cluster'), hiddenCluster()]
  const [nodes, errors] = [make('div', { id: 'nodes' }), make('div', { id: 'errors' })]
  const backup = make('div', { id: 'backup' })
  watch(signal, (status) => {
    const { all, overloaded, unknown } = status.errors_last_minute
    update(nodes, table('Node|Role|>Behind|Digest at seq|>Disk free|>Memory|>Clock offset|'
      + '>Certificate|Version|>Uptime', status.nodes.map((node) => nodeRow(node, status))))
    update(backup, status.backup ? facts('figures', {
      Age: duration(1000 * status.backup.age_seconds), 'Up to seq': grouped(status.backup.seq),
      Node: String(status.backup.node), 'Last check': lastCheck(status), ...offSite(status) })
      : note('No backup is recorded.'))
    update(errors, facts('figures', { Overloaded: grouped(overloaded), Unknown: grouped(unknown),
      Other: grouped(Math.max(all - overloaded - unknown, 0)) }))
  })
  return [heading('Cluster'), charts(signal), section('Nodes', nodes),
    section('Busiest clients of this node', clientsTable(signal)),
    section('Errors in the last minute', errors), section('Newest backup', backup)]
}
