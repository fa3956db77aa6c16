// The building blocks of every view. Strings always become text nodes, never markup.
import { codeOf, scan } from './api.js'
import { here } from './place.js'
/** @import { Child, List, Results } from './types.js' */

const PAGE_ROWS = 50
const RELOADED_PAGES_MAX = 40 // of a list that the user returns to
/** Characters that could reorder or hide the text around them. They are shown as escapes. */
const CONTROLS = /[\p{Cc}\p{Bidi_Control}\u2028\u2029]/gu
const VISIBLE = /[^\s\p{Default_Ignorable_Code_Point}]/u

export const byId = (/** @type {string} */ id) =>
  /** @type {HTMLInputElement} */ (document.getElementById(id))

/** @template {keyof HTMLElementTagNameMap} Tag @param {Tag} tag @param {Child[]} children
 * @param {string | Partial<HTMLElementTagNameMap[Tag]>} traits a class, or properties */
export function make(tag, traits, ...children) {
  const element = document.createElement(tag)
  Object.assign(element, typeof traits === 'string' ? { className: traits } : traits)
  for (const child of children) {
    if (typeof child === 'string' && child) {
      element.append(child.replace(CONTROLS,
        (one) => `\\u${one.charCodeAt(0).toString(16).padStart(4, '0')}`))
    } else if (child) element.append(child)
  }
  return element
}

/** Replaces the children only if they differ, so that a selection stays and a screen reader does
 * not repeat them. @param {Element} target @param {Child[]} children */
export function update(target, ...children) {
  const [old, fresh] = [target.childNodes, [...make('div', '', ...children).childNodes]]
  if (old.length !== fresh.length || fresh.some((one, index) => !one.isEqualNode(old[index]))) {
    target.replaceChildren(...fresh)
  }
}

/** Shows the id unless the text has a visible character.
 * @param {'account' | 'payment'} kind @param {string} id */
export const link = (kind, id, text = '') =>
  make('a', { href: `#${kind}/${id}`, className: 'name', title: id }, make('bdi', '',
    VISIBLE.test(text) ? text : id))
/** An id that has no page. Like a link, it is cut to fit a table. @param {string} id */
export const idText = (id) => make('span', { className: 'name', title: id }, make('bdi', '', id))
export const note = (/** @type {Child[]} */ ...text) => make('p', 'note', ...text)
export const badge = (/** @type {string} */ text, look = text) =>
  make('span', `badge ${look}`, text)
/** @param {string} title @param {Child[]} children */
export const section = (title, ...children) =>
  make('section', '', make('h2', '', title), ...children)
/** A section that stays hidden unless its list has a row, or more to search or to say.
 * @param {string} title @param {Child} list */
export const optionalSection = (title, list) =>
  make('section', 'optional', make('h2', '', title), list)
/** @param {Child} title @param {Child[]} children */
export const heading = (title, ...children) =>
  make('div', 'heading', make('h1', { tabIndex: -1 }, title), ...children)
/** Controls that a phone folds into one line, so that the content comes first.
 * @param {string} summary @param {Child[]} children */
export const folded = (summary, ...children) => make('details',
  { className: 'folded', open: !matchMedia('(max-width: 40rem)').matches },
  make('summary', '', summary), ...children)
/** Names and values; an entry without a value is left out.
 * @param {string} look @param {Record<string, Child>} entries */
export const facts = (look, entries) => make('dl', look, ...Object.entries(entries)
  .map(([name, value]) => value && make('div', '', make('dt', '', name), make('dd', '', value))))
/** @param {{ metadata?: object, metadata_erased?: boolean }} of */
export const metadata = (of) => of.metadata_erased ? badge('erased') : of.metadata
  && make('pre', '',
    ...JSON.stringify(of.metadata, null, 2).split('\n').map((line) => make('p', '', line)))

/** @param {string} heads such as 'Name|>Number|=Amount'. Both marks align right, and a phone shows
 * the `=` column beside the first. @param {Child[][]} rows */
export function table(heads, rows) {
  const columns = heads.split('|').map((head) => ({ name: head.replace(/^[>=]/, ''),
    className: { '>': 'number', '=': 'number main' }[head[0]] ?? '' }))
  // The explicit roles survive the phone's layout, which is not `display: table`.
  const row = (/** @type {Child[]} */ cells) => make('tr', { role: 'row' }, ...cells)
  return make('div', 'table', make('table', { role: 'table' },
    make('thead', '', row(columns.map(({ name, className }) =>
      make('th', { role: 'columnheader', className }, name)))),
    make('tbody', '', ...rows.map((cells) => row(columns.map(({ name, className }, index) => {
      const cell = make('td', { role: 'cell', className }, cells[index])
      cell.dataset.name = name
      return cell
    }))))))
}

/** @param {unknown} error */
export function failure(error, ofWrite = false) {
  const { message } = /** @type {Error} */ (error)
  if (codeOf(error) === 'not_allowed' && !ofWrite) {
    return note(`Your API key may not see this: ${message}.`)
  }
  return make('p', { className: 'note bad', role: 'alert' }, message)
}

/** A part of a view that loads by itself. It shows a placeholder, and then its content or the
 * error. @param {() => Promise<Child[]>} load */
export function part(load) {
  const element = make('div', '', make('p', 'note loading', 'Loading\u2026'))
  const retry = make('button', { onclick: () => element.replaceWith(part(load)) }, 'Try again')
  load().then((children) => update(element, ...children),
    (error) => update(element, failure(error), retry))
  return element
}

/** A table that grows by a page with each press of its button.
 * @template {List} M @param {M} method @param {object} params @param {AbortSignal} signal
 * @param {{ heads: string, empty: string, least?: number,
 *   rows: (page: Results[M]) => Child[][] | Promise<Child[][]> }} list */
export const paged = (method, params, signal, list) => part(async () => {
  const [grid, state] = [table(list.heads, []), make('div', { role: 'status' })]
  const body = grid.getElementsByTagName('tbody')[0]
  let [cursor, busy] = [/** @type {string | null} */ (Reflect.get(params, 'cursor') ?? null), false]
  // A list that is read again can end at another seq.
  const name = JSON.stringify([method, list.empty, { ...params, at: 0, to: 0 }])
  const { loads } = here.place
  const before = Math.min(loads.get(name) ?? 1, RELOADED_PAGES_MAX)
  let count = 0
  const load = async () => {
    const page = await scan(method, { limit: PAGE_ROWS, ...params, cursor }, list.rows, signal,
      list.least)
    const added = [...table(list.heads, page.rows).querySelectorAll('tbody tr')]
    body.append(...added)
    if (document.activeElement === more) added[0]?.querySelector('a')?.focus()
    cursor = page.cursor
    loads.set(name, Math.max(++count, before))
    grid.hidden = body.rows.length === 0
    more.hidden = cursor === null
    const gaveUp = added.length < (list.least ?? 1)
    more.textContent = gaveUp ? 'Search further' : 'Show more'
    update(state, cursor === null ? grid.hidden && note(list.empty)
      : gaveUp && note(added.length === 0 && 'Nothing found in the records searched so far. ',
        'The search has stopped before the end, so there may be more.'))
  }
  const more = make('button', { onclick: async () => {
    if (busy) return
    busy = true
    update(state, make('p', 'note loading', 'Loading\u2026'))
    await load().catch((error) => update(state, failure(error)))
    busy = false
  } })
  do await load()
  while (count < before && cursor !== null && !signal.aborted)
  return [grid, state, more]
})
