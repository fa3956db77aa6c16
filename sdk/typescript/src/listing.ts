import type { Event } from './generated/types.js'

/** A lazy list. Iterate over it for the rows, or over `pages()` for whole results. */
export class Listing<Row, Page> implements AsyncIterable<Row> {
  constructor(
    /** Yields each page, empty ones too. Each call starts again at the first page. */
    readonly pages: () => AsyncGenerator<Page, void, undefined>,
    private readonly member: string,
    private readonly stopped: () => boolean = () => false,
  ) {}

  async *[Symbol.asyncIterator](): AsyncGenerator<Row, void, undefined> {
    for await (const page of this.pages()) {
      for (const row of (page as Record<string, Row[]>)[this.member]) {
        if (this.stopped()) return
        yield row
      }
    }
  }
}

// Not declared in the class, so that TypeScript still rejects a synchronous loop.
Object.defineProperty(Listing.prototype, Symbol.iterator, {
  value() {
    throw new TypeError('a list is asynchronous: write for await (const row of list)')
  },
})

/**
 * Whether an event says that a payment is refused for good. An item of an aborted atomic batch
 * also appears as `payment.refused`, but its id is still free and may be posted later.
 */
export function isFinalRefusal(event: Event): boolean {
  return event.type === 'payment.refused' && event.error?.data.recorded === true
}
