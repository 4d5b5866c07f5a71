// Manually driven connections. Sent frames wait until the test delivers them, and can be altered first.

import type { Connection, ConnectionHandlers } from '../../../src/runtime/adapter'
import type { Hello } from '../../../src/runtime/connections/handshake'
import type { LinkEvents, LinksLimits } from '../../../src/runtime/connections/link-options'
import { type Links, type LinksOptions, links } from '../../../src/runtime/connections/standalone-links'
import { repeating } from '../../../src/runtime/timers'

export const hello = (name: string, more: Partial<Hello> = {}): Hello => ({
  protocol: 1,
  store: 'shop',
  name,
  life: 1,
  credentials: '',
  ...more,
})

/** Manually driven timers. */
export function testTimers() {
  let now = 0
  let timers: { at: number; run: () => void }[] = []
  let turns: (() => void)[] = []
  const after = (ms: number, run: () => void) => {
    const timer = { at: now + ms, run }
    timers.push(timer)
    return () => {
      timers = timers.filter(other => other !== timer)
    }
  }
  const clock = { after }
  return {
    after,
    every: (ms: number, run: () => void) => repeating(clock, ms, run),
    nowMs: () => now,
    /** How many timers are set. */
    count: () => timers.length,
    soon(run: () => void) {
      turns.push(run)
    },
    /** One turn of the event loop. */
    turn() {
      const ready = turns
      turns = []
      for (const run of ready) run()
    },
    pass(ms: number) {
      const end = now + ms
      for (;;) {
        const next = timers.filter(({ at }) => at <= end).sort((a, b) => a.at - b.at)[0]
        if (next === undefined) break
        timers = timers.filter(other => other !== next)
        now = next.at
        next.run()
      }
      now = end
    },
  }
}
export type TestTimers = ReturnType<typeof testTimers>

/** A node's links, and the events that they reported. */
export interface TestNode {
  readonly links: Links
  readonly told: string[]
  /** The errors of this side. */
  readonly failures: unknown[]
  readonly timers: TestTimers
}

export function testNode(
  self: Hello,
  options: {
    readonly limits?: Partial<LinksLimits>
    readonly authorize?: LinksOptions['authorize']
    readonly message?: LinkEvents['message']
    readonly timers?: TestTimers
  } = {},
): TestNode {
  const log: string[] = []
  const failures: unknown[] = []
  const timers = options.timers ?? testTimers()
  const events: LinkEvents = {
    connected: ({ name, life }) => log.push(`+${name} ${life}`),
    disconnected: (peer, reason) => log.push(`-${peer}: ${reason}`),
    refused: (_, reason) => log.push(`refused: ${reason}`),
    failed: error => failures.push(error),
    message: options.message ?? ((peer, message) => log.push(`${peer}: ${[...message]}`)),
  }
  const authorize = options.authorize === undefined ? {} : { authorize: options.authorize }
  return {
    links: links({ self, events, timers, limits: options.limits ?? {}, ...authorize }),
    told: log,
    failures,
    timers,
  }
}

/** The end of a connection that the test controls. */
export interface TestEnd {
  /** The frames that the node has sent, and the test has not delivered yet. */
  readonly sent: Uint8Array[]
  readonly handlers: ConnectionHandlers
  closed: string | undefined
  isReading: boolean
  bufferedBytes: number
}

/** Opens a connection to the node whose other side is the test: a client if `isIncoming`. */
export function testEnd(node: TestNode, label = 'test', isIncoming?: boolean): TestEnd {
  const end = {
    sent: [] as Uint8Array[],
    closed: undefined as string | undefined,
    isReading: true,
    bufferedBytes: 0,
    handlers: undefined as unknown as ConnectionHandlers,
  }
  const connection: Connection = {
    label,
    info: {},
    ...(isIncoming !== undefined && { isIncoming }),
    send: frame => end.sent.push(frame),
    bufferedBytes: () => end.bufferedBytes,
    close(reason) {
      end.closed ??= reason
    },
    setReading(isReading) {
      end.isReading = isReading
    },
  }
  end.handlers = node.links.connected(connection)
  return end
}

/** Delivers frames and closes between two ends until both are idle. */
export function pump(a: TestEnd, b: TestEnd): void {
  while (a.sent.length + b.sent.length > 0) {
    for (const frame of a.sent.splice(0)) b.handlers.frame(frame)
    for (const frame of b.sent.splice(0)) a.handlers.frame(frame)
  }
  if (a.closed !== undefined && b.closed === undefined) b.handlers.closed(a.closed)
  else if (b.closed !== undefined && a.closed === undefined) a.handlers.closed(b.closed)
}

/** Connects two nodes. */
export function connect(a: TestNode, b: TestNode): readonly [TestEnd, TestEnd] {
  const ends = [testEnd(a), testEnd(b)] as const
  pump(...ends)
  return ends
}
