// The user's place in each entry of the browser's history: how far its lists were loaded, and how
// far it was scrolled. A view is always read again, so the browser cannot restore that by itself.
import { sleep } from './api.js'

const PLACES_MAX = 100 // more than a browser keeps of a tab's history
const LOADED_POLL_MS = 50

/** `loads` counts the pages of each list. */
const newPlace = () =>
  ({ top: 0, height: 0, loads: /** @type {Map<string, number>} */ (new Map()) })
/** By the number in `history.state`. @type {Map<number, ReturnType<typeof newPlace>>} */
const places = new Map()
export const here = { place: newPlace() }

export const forgetPlaces = () => places.clear()

/** Saves the present place, and moves to that of the current entry. Returns whether the user was
 * there before. @param {HTMLElement} view */
export function changePlace(view) {
  Object.assign(here.place, { top: scrollY, height: view.offsetHeight })
  const known = places.get(history.state)
  here.place = known ?? newPlace()
  if (known) return true
  history.replaceState(Math.random(), '')
  places.set(history.state, here.place)
  for (const key of [...places.keys()].slice(0, -PLACES_MAX)) places.delete(key)
  return false
}

/** Scrolls to the place, and holds it while the view's lists load.
 * @param {HTMLElement} view @param {AbortSignal} signal */
export async function returnToPlace(view, signal) {
  Object.assign(view.style, { minHeight: `${here.place.height}px`, overflowAnchor: 'none' })
  scrollTo(0, here.place.top)
  while (!signal.aborted && view.querySelector('.loading')) await sleep(LOADED_POLL_MS)
  if (!signal.aborted) Object.assign(view.style, { minHeight: '', overflowAnchor: '' })
}
