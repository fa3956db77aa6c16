// Shows each name in a table whole if it fits, and otherwise cuts it in the middle, because ids
// tend to differ at their ends. CSS can cut only the end, so this measures.

const NAME_PIXELS_MIN = 96 // a table that is still too wide scrolls
const NAME_PIXELS_STEP = 8
const CUT_PASSES_MAX = 6
const CUT_LETTERS_MIN = 8
/** @type {WeakMap<Text, string>} */
const wholeNames = new WeakMap()
/** The width and the number of names for which a table was fitted.
 * @type {WeakMap<Element, string>} */
const fitted = new WeakMap()
const overflows = (/** @type {Element} */ box) => box.scrollWidth > box.clientWidth

const widthOf = (/** @type {Element | null} */ one) => one?.getBoundingClientRect().width ?? 0
/** The share of a name's text that is visible. @param {Element} name */
const shareOf = (name) => (widthOf(name) + 0.01) / widthOf(name.firstElementChild)

/** Finds the greatest width of a name at which the table fits. @param {HTMLElement} box */
function limitNames(box) {
  const limit = (/** @type {number} */ pixels) => box.style.setProperty('--name', `${pixels}px`)
  let [fits, tooWide] = [NAME_PIXELS_MIN, box.clientWidth]
  limit(tooWide)
  if (!overflows(box)) return
  while (tooWide - fits > NAME_PIXELS_STEP) {
    const middle = Math.floor((fits + tooWide) / 2)
    limit(middle)
    if (overflows(box)) tooWide = middle
    else fits = middle
  }
  limit(fits)
}

/** Lets a cut name grow into the space that is free in its cell. @param {HTMLElement[]} names */
function useFreeSpace(names) {
  const widths = names.filter((name) => shareOf(name) < 1).map((name) => {
    const cell = name.closest('td') ?? name
    const { paddingLeft, paddingRight } = getComputedStyle(cell)
    const free = widthOf(cell) - parseFloat(paddingLeft) - parseFloat(paddingRight)
      - widthOf(cell.firstElementChild)
    const sharing = [...cell.querySelectorAll('.name')].filter((one) => shareOf(one) < 1).length
    return { name, pixels: widthOf(name) + Math.max(0, Math.floor(free / sharing)) }
  })
  for (const { name, pixels } of widths) name.style.setProperty('--name', `${pixels}px`)
}

/** Each pass first measures all names and then changes them, so it needs only one layout.
 * @param {HTMLElement} box @param {HTMLElement[]} elements */
function fitTable(box, elements) {
  let names = elements.flatMap((element) => {
    const text = element.firstChild?.firstChild
    if (!(text instanceof Text)) return []
    const whole = wholeNames.get(text) ?? text.data
    wholeNames.set(text, whole)
    element.style.removeProperty('--name')
    if (text.data !== whole) text.data = whole
    return [{ element, text, letters: [...whole], kept: [...whole].length }]
  })
  limitNames(box)
  useFreeSpace(elements)
  for (let pass = 0; pass < CUT_PASSES_MAX && names.length > 0; pass++) {
    names = names.filter(({ element }) => shareOf(element) < 1).map((name) => ({ ...name,
      kept: Math.max(CUT_LETTERS_MIN, Math.floor(name.kept * shareOf(name.element))) }))
    for (const { text, letters, kept } of names.filter((one) => one.kept < one.letters.length)) {
      text.data = `${letters.slice(0, Math.floor(kept / 2)).join('')}\u2026${
        letters.slice(-Math.ceil(kept / 2)).join('')}`
    }
  }
}

/** Keeps all tables below `root` fitted, as rows arrive and the window changes.
 * @param {HTMLElement} root */
export function fitNames(root) {
  const fitAll = () => {
    for (const box of root.querySelectorAll('div.table')) {
      const names = [...box.querySelectorAll('.name')].filter((one) => one instanceof HTMLElement)
      const state = `${box.clientWidth} ${names.length}`
      if (!(box instanceof HTMLElement) || names.length === 0 || fitted.get(box) === state) continue
      fitted.set(box, state)
      fitTable(box, names)
    }
  }
  new MutationObserver(fitAll).observe(root, { childList: true, subtree: true })
  addEventListener('resize', fitAll)
}
