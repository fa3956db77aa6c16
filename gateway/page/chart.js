// A line chart over time. The plot stretches to its box and the labels are HTML, so nothing has to
// be measured. Floats only place pixels and label the axis; the readout shows exact text.
import { zoned } from './calendar.js'
import { byId, make, update } from './dom.js'
import { moment } from './format.js'
/** @import { Series } from './types.js' */

const DAY_MS = 864e5
const compact = new Intl.NumberFormat('en', { notation: 'compact', maximumSignificantDigits: 3 })

/** Round values from the top down that include zero. @param {number[]} values */
function ticksOf(values) {
  const [low, high] = [Math.min(0, ...values), Math.max(0, ...values)]
  const rough = (high - low || 1) / 3
  const power = 10 ** Math.floor(Math.log10(rough))
  const step = power * ([1, 2, 5].find((one) => one * power >= rough) ?? 10)
  const [bottom, top] = [Math.floor(low / step), Math.ceil((low === high ? 1 : high) / step)]
  return Array.from({ length: top - bottom + 1 }, (_, index) => (top - index) * step)
}

/** @param {string} tag @param {Record<string, string>} attributes @param {Element[]} children */
function shape(tag, attributes, ...children) {
  const element = document.createElementNS(byId('logo').namespaceURI, tag)
  for (const [name, value] of Object.entries(attributes)) element.setAttribute(name, value)
  element.append(...children)
  return element
}

/** Returns the figure and a function that draws it. With `steps`, a value holds until the next.
 * The axis reaches at least `top`. @param {string} title @param {string} unit */
export function chart(title, unit, { steps = false, top = 0, zone = 'UTC' }) {
  const [readout, yAxis, plot, xAxis] = ['readout', 'y', 'plot', 'x'].map((one) => make('div', one))
  yAxis.ariaHidden = plot.ariaHidden = xAxis.ariaHidden = 'true'
  /** The pointer's position across the plot, from 0 to 1. @type {number | null} */
  let pointer = null

  /** @param {number[]} times in ms, ascending @param {Series[]} series @param {number} from */
  function draw(times, series, from = times[0]) {
    const span = times[times.length - 1] - from || 1
    const ticks = ticksOf([top, ...series.flatMap((one) => one.values).map(Number)])
    const x = (/** @type {number} */ index) => 100 * (times[index] - from) / span
    const y = (/** @type {number} */ value) =>
      100 * (ticks[0] - value) / (ticks[0] - ticks[ticks.length - 1])
    const lines = series.map(({ values }) => values.map((value, index) => value === null ? ''
      : (values[index - 1] ?? null) === null ? `M${x(index)},${y(value)}h0`
        : steps ? `H${x(index)}V${y(value)}` : `L${x(index)},${y(value)}`).join(''))
    const area = series.length === 1 && lines[0].split('M').slice(1)
      .map((run) => `M${run}V${y(0)}H${parseFloat(run)}Z`).join('')
    const at = pointer === null ? times.length - 1
      : Math.max(0, times.findLastIndex((time) => time <= from + span * Number(pointer)))
    const clock = (/** @type {number} */ time) => moment(zoned(new Date(time).toISOString(), zone))
    const [first, last] = span > 3 * DAY_MS ? [0, 10] : span > DAY_MS / 2 ? [5, 16] : [11, 19]
    update(plot, shape('svg', { viewBox: '0 0 100 100', preserveAspectRatio: 'none' },
      shape('path', { class: 'grid', d: ticks.map((tick) => `M0,${y(tick)}H100`).join('') }),
      shape('path', { class: 'area', d: area || '' }),
      ...lines.map((d, index) => shape('path', { class: `line s${index}`, d })),
      shape('path', { class: 'cursor', d: pointer === null ? '' : `M${x(at)},0V100` })))
    update(yAxis, ...ticks.map((tick) => make('span', '',
      Math.abs(tick) < 1e15 ? compact.format(tick) : tick.toExponential(1))))
    update(xAxis, ...(pointer === null ? [0, 0.5, 1].map((share) =>
      make('span', '', clock(from + share * span).slice(first, last), share === 1 && ` ${zone}`))
      : [make('strong', '', `${clock(times[at])} ${zone}`)]))
    update(readout, ...series.map(({ name, text }, index) => make('span', '',
      name && make('span', `key s${index}`, `${name} `), make('strong', '', text(at)))))
    plot.onpointermove = plot.onpointerleave = (event) => {
      const box = plot.getBoundingClientRect()
      pointer = event.type === 'pointerleave' ? null : (event.clientX - box.left) / box.width
      draw(times, series, from)
    }
  }
  const caption = make('figcaption', '', title, ' ', make('span', 'soft', unit))
  return { draw, figure: make('figure', '', caption, readout, yAxis, plot, xAxis) }
}
