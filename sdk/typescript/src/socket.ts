// The WebSocket transport: pipelined requests, matched by JSON-RPC id.
import {
  ACCESS_CLASS, Failure, IDLE_MS, parseReply, statusFailure, toFailure,
} from './transport.js'
import type { Attempt, Reply, Transport } from './transport.js'

/** The part of the standard WebSocket and of the package `ws` that is used here. */
export interface Socket {
  onopen: (() => void) | null
  onmessage: ((event: { data: unknown }) => void) | null
  onerror: ((event: { error?: unknown, message?: string }) => void) | null
  onclose: ((event: { code: number }) => void) | null
  send(text: string): void
  close(): void
  terminate?(): void
  _socket?: { ref?(): void, unref?(): void }
}

interface Waiter { attempt: Attempt, resolve(reply: Reply): void, reject(error: Failure): void }

export const SUBPROTOCOL = 'payledger.v1'
const POLLS_MAX = 16 // the node's limit for one connection
const IDLE_MS_WITHOUT_UNREF = 250 // for a socket that would keep the process alive
const GREETING_ID = 0

class Link {
  readonly waiters = new Map<number, Waiter>()
  /** The ids of unanswered polls. The node counts them even after the caller has left. */
  readonly polls = new Set<number>()
  usable = true
  private ready = false
  private received = 0
  private idle: ReturnType<typeof setTimeout> | undefined

  constructor(readonly url: string, private readonly socket: Socket, private readonly key: string,
    private readonly links: Set<Link>) {
    // A node that needs a key closes the socket on a long message before login. Without a key, a
    // short read finds that out, so that the caller gets login_required and not a broken socket.
    const [method, params] = key ? ['session.login', { key }]
      : ['currency.list', { limit: 1, stale: true }]
    socket.onopen = () => {
      socket.send(JSON.stringify({ jsonrpc: '2.0', id: GREETING_ID, method, params }))
    }
    socket.onmessage = ({ data }) => this.receive(parseReply(String(data)))
    socket.onerror = ({ error, message = '' }) => {
      const status = /server response: ([0-9]+)/.exec(message)
      this.close(status ? statusFailure(Number(status[1]))
        : toFailure(error ?? (message || 'the WebSocket failed')))
    }
    socket.onclose = ({ code }) => this.close(new Failure(`the WebSocket closed with code ${code}`))
  }

  send(attempt: Attempt): Promise<Reply> {
    clearTimeout(this.idle)
    if (this.waiters.size === 0) this.socket._socket?.ref?.()
    if (attempt.poll) this.polls.add(attempt.id)
    const received = this.received
    attempt.abandon = (timedOut) => {
      // A socket that was silent for a whole attempt may be dead: new attempts get another one.
      if (timedOut && received === this.received) this.usable = false
      if (!attempt.sent) this.polls.delete(attempt.id)
      this.drop(attempt.id)
    }
    return new Promise((resolve, reject) => {
      this.waiters.set(attempt.id, { attempt, resolve, reject })
      if (this.ready) this.transmit(attempt)
    })
  }

  /** Takes no more requests, and closes after the last reply. */
  retire(): void {
    this.usable = false
    if (this.waiters.size === 0) this.close()
  }

  close(failure = new Failure('the WebSocket was closed')): void {
    if (!this.links.delete(this)) return
    clearTimeout(this.idle)
    for (const waiter of this.waiters.values()) waiter.reject(failure)
    this.waiters.clear()
    this.socket.onopen = this.socket.onmessage = null
    if (this.socket.terminate) this.socket.terminate()
    else this.socket.close()
  }

  private transmit(attempt: Attempt): void {
    attempt.sent = true
    this.socket.send(attempt.body)
  }

  private receive(reply: Reply | undefined): void {
    this.received++
    if (typeof reply?.id !== 'number') return
    if (this.ready) {
      this.polls.delete(reply.id)
      this.waiters.get(reply.id)?.resolve(reply)
      this.drop(reply.id)
    } else if (reply.error && (this.key || reply.error.code === ACCESS_CLASS)) {
      for (const waiter of this.waiters.values()) waiter.resolve(reply)
      this.close()
    } else {
      this.ready = true
      for (const { attempt } of this.waiters.values()) this.transmit(attempt)
    }
  }

  private drop(id: number): void {
    if (!this.waiters.delete(id) || this.waiters.size > 0) return
    if (!this.usable || !this.ready) return this.close()
    this.socket._socket?.unref?.()
    const harmless = this.socket._socket?.unref !== undefined || typeof process === 'undefined'
    this.idle = setTimeout(() => this.close(), harmless ? IDLE_MS : IDLE_MS_WITHOUT_UNREF)
    ;(this.idle as { unref?(): void }).unref?.()
  }
}

export function socketTransport(key: string, open: (url: string) => Socket): Transport {
  const links = new Set<Link>()
  let generation = 0 // of the usable links
  return {
    async send(attempt) {
      if (attempt.generation > generation) {
        generation = attempt.generation
        for (const link of links) link.retire()
      }
      for (const link of links) {
        const full = attempt.poll && link.polls.size >= POLLS_MAX
        if (link.url === attempt.url && link.usable && !full) return link.send(attempt)
      }
      const link = new Link(attempt.url, open(attempt.url), key, links)
      links.add(link)
      return link.send(attempt)
    },
    close() {
      for (const link of links) link.close()
    },
  }
}

/** The transport over the runtime's global WebSocket, which cannot be given a CA. */
export function standardSocketTransport(key: string, ca: string | undefined): Transport {
  if (ca !== undefined || typeof WebSocket === 'undefined') {
    throw new TypeError(`ws and wss nodes need the package ws ${ca ? 'when ca is set' : 'here'}: ` +
      'on Node.js run "npm install ws", or use http or https nodes')
  }
  return socketTransport(key, (url) => new WebSocket(url, SUBPROTOCOL) as unknown as Socket)
}
