// Connections in virtual time: lines from clients to a server's address, and channels between tabs. Both can be cut.

import type { CloseCode, Connection, ConnectionHandlers, Transport, TransportHost } from 'meldkit/store'
import type { Process, Time } from './time'

/** One end of a connection, as a transport passes it to its store. */
export type End = Pick<Connection, 'send' | 'close' | 'bufferedBytes'>
/** Takes one end of a new connection. */
export type Accept = (end: End) => ConnectionHandlers

/** Anything that becomes a transport of a process. */
export interface Peer {
  readonly transport: (process: Process) => Transport
}

/** An address at which one server listens at a time. */
export interface Address extends Peer {
  /** Listens until the process crashes, or the result is called. `accept` receives the room that a client asks for. */
  readonly listen: (process: Process, accept: (end: End, room: string) => ConnectionHandlers) => () => void
  /** Returns a new line to this address. */
  readonly line: (room?: string) => Line
}

/** The limits of each connection of a line. */
export interface Capacity {
  /** The bytes per second from the client, and to it. */
  readonly up: number
  readonly down: number
  /** The bytes that proxies buffer. A sender does not see them waiting. */
  readonly hiddenBytes: number
  /** The time after which a connection breaks. */
  readonly breakMs?: number
}

/** A network path to an address. Its transports reconnect until they are stopped. */
export interface Line extends Peer {
  latencyMs: number
  /** Undefined for a line that is infinitely fast. A new `breakMs` applies from the next connection on. */
  capacity: Capacity | undefined
  /** Called with each frame that reaches a client. */
  onFrame: (frame: Uint8Array, connection: Load) => void
  /** Called when a connection has reached `breakMs`. */
  onBreak: (connection: Load) => void
  /** Closes the connections, loses the frames in flight, and fails all attempts until `heal`. */
  readonly cut: () => void
  readonly heal: () => void
}

/** The traffic of one connection, in both directions. */
export interface Load {
  /** The end of its last pause. No message that arrives was made before it. */
  busySinceMs: number
  /** The arrival of the last frame that was sent. */
  busyUntilMs: number
}

/** Connects each of its stores to every other, like a `BroadcastChannel`. */
export interface Channel extends Peer {
  /** Disconnects the process with this name from the channel. */
  readonly cut: (name: string) => void
  readonly heal: (name: string) => void
}

interface Side {
  readonly process: Process
  readonly accept: Accept
  /** The functions that close this side's connections. */
  readonly open: Set<() => void>
  /** Called when a frame reaches the device, even while the process is suspended. */
  readonly onFrame?: (frame: Uint8Array) => void
}

const retryMs = 200
/** A connection that is silent for longer has nothing queued. */
const pauseMs = 200

const noLoad = (time: Time): Load => ({ busySinceMs: time.now(), busyUntilMs: time.now() })

/**
 * Connects two sides. Frames keep their order, and a close follows the frames before it. Returns a function that cuts.
 */
function connect(
  time: Time,
  sides: readonly [Side, Side],
  path: Pick<Line, 'latencyMs' | 'capacity'>,
  ended: (code?: CloseCode) => void,
  load: Load = noLoad(time),
) {
  const ends = sides.map(side => ({
    side,
    isOpen: true,
    dueMs: 0,
    /** The time at which the last byte for this end has left the other. */
    freeMs: 0,
    handlers: undefined as ConnectionHandlers | undefined,
  }))
  type State = (typeof ends)[number]
  const closers = new Map<State, () => void>()

  function deliver(to: State, run: () => void, frame?: Uint8Array): void {
    to.dueMs = Math.max(to.dueMs, Math.max(time.now(), Math.ceil(to.freeMs)) + path.latencyMs)
    if (time.now() > load.busyUntilMs + pauseMs) load.busySinceMs = time.now()
    load.busyUntilMs = Math.max(load.busyUntilMs, to.dueMs)
    time.after(to.dueMs - time.now(), () => {
      if (frame && to.isOpen && to.side.process.isAlive()) to.side.onFrame?.(frame)
      to.side.process.deliver(() => to.isOpen && run())
    })
  }

  function finish(end: State, reason: string, code?: CloseCode): void {
    if (!end.isOpen) return
    end.isOpen = false
    end.side.open.delete(closers.get(end)!)
    // A store may close a connection before `connected` has returned its handlers.
    queueMicrotask(() => {
      end.side.process.deliver(() => end.handlers?.closed(reason, code))
      if (end === ends[0]) ended(code)
    })
  }

  ends.forEach((end, at) => {
    const other = ends[1 - at]!
    const bytesPerMs = (): number => (path.capacity?.[at === 0 ? 'up' : 'down'] ?? Infinity) / 1000
    function close(reason: string, code: CloseCode = 'ended'): void {
      if (end.isOpen) deliver(other, () => finish(other, reason, code))
      finish(end, reason, code)
    }
    closers.set(end, () => close('the connection was lost'))
    end.side.open.add(closers.get(end)!)
    end.handlers = end.side.accept({
      close,
      bufferedBytes: () =>
        path.capacity
          ? Math.max(0, Math.round((other.freeMs - time.now()) * bytesPerMs()) - path.capacity.hiddenBytes)
          : 0,
      send(frame) {
        const copy = frame.slice()
        other.freeMs = Math.max(other.freeMs, time.now()) + frame.length / bytesPerMs()
        if (end.isOpen) deliver(other, () => other.handlers?.frame(copy), copy)
      },
    })
  })
  return () => {
    for (const end of ends) finish(end, 'the connection was lost')
  }
}

function closeAll({ open }: Pick<Side, 'open'>): void {
  for (const close of [...open]) close()
}

const acceptBy =
  (host: TransportHost, label: string, isIncoming?: boolean): Accept =>
  end =>
    host.connected({ ...end, label, info: {}, ...(isIncoming !== undefined && { isIncoming }) })

/** @param hasRoles false for transports that do not declare `role`, like those written for earlier releases. */
export function address(time: Time, hasRoles: boolean): Address {
  let server: (Omit<Side, 'accept'> & { readonly accept: Parameters<Address['listen']>[1] }) | undefined
  const role = (role: 'client' | 'server'): object => (hasRoles ? { role } : {})

  const listen: Address['listen'] = (process, accept) => {
    const own = { process, accept, open: new Set<() => void>() }
    const stop = (): void => {
      if (server === own) server = undefined
      closeAll(own)
    }
    if (process.isAlive()) server = own
    process.onCrash(stop)
    return stop
  }

  function line(room = 'doc'): Line {
    const cuts = new Set<() => void>()
    let isCut = false

    function dial(process: Process, host: TransportHost): () => void {
      let isStopped = false
      let load = noLoad(time)
      const accept = acceptBy(host, 'line', false)
      const client: Side = { process, accept, open: new Set(), onFrame: frame => self.onFrame(frame, load) }
      const retry = (ms: number): void => void process.clock.after(ms, attempt, false)
      function attempt(): void {
        const far = server
        if (isStopped) return
        if (isCut || far === undefined) retry(retryMs)
        else link(far)
      }
      function link(far: NonNullable<typeof server>): void {
        load = noLoad(time)
        const breakMs = self.capacity?.breakMs
        const breakNow = (): void => {
          self.onBreak(load)
          cut()
        }
        const cancelBreak = breakMs === undefined ? undefined : time.after(breakMs, breakNow)
        const cut = connect(
          time,
          [client, { ...far, accept: end => far.accept(end, room) }],
          self,
          code => {
            cuts.delete(cut)
            cancelBreak?.()
            if (code !== 'final') retry(code === 'refused' ? 10 * retryMs : retryMs)
          },
          load,
        )
        cuts.add(cut)
      }
      const stop = (): void => {
        isStopped = true
        closeAll(client)
      }
      process.onCrash(stop)
      retry(self.latencyMs)
      return stop
    }

    const self: Line = {
      latencyMs: 5,
      capacity: undefined,
      onFrame() {},
      onBreak() {},
      cut() {
        isCut = true
        for (const cut of [...cuts]) cut()
      },
      heal() {
        isCut = false
      },
      transport: process => ({ label: 'line', ...role('client'), start: starting(host => dial(process, host)) }),
    }
    return self
  }

  return {
    listen,
    line,
    transport: process => ({
      label: 'listener',
      ...role('server'),
      start: starting(host => listen(process, acceptBy(host, 'listener', true))),
    }),
  }
}

const starting =
  (start: (host: TransportHost) => () => void): Transport['start'] =>
  async host => {
    const stop = start(host)
    return async () => stop()
  }

export function channel(time: Time, latencyMs = 1): Channel {
  const joined = new Set<Side>()
  const separated = new Set<string>()
  const links = new Set<{ readonly sides: readonly Side[]; readonly cut: () => void }>()

  function mesh(): void {
    const sides = [...joined].filter(({ process }) => process.isAlive() && !separated.has(process.name))
    // A suspended process accepts no connection.
    for (const { process } of sides) if (process.isSuspended()) process.deliver(mesh)
    for (const link of links) if (link.sides.some(side => !joined.has(side))) links.delete(link)
    sides.forEach((a, at) => {
      for (const b of sides.slice(at + 1)) {
        if (a.process.isSuspended() || b.process.isSuspended()) continue
        if ([...links].some(link => link.sides.includes(a) && link.sides.includes(b))) continue
        const ended = (): void => {
          links.delete(link)
          time.after(retryMs, mesh)
        }
        const link = { sides: [a, b], cut: connect(time, [a, b], { latencyMs, capacity: undefined }, ended) }
        links.add(link)
      }
    })
  }

  function join(process: Process, host: TransportHost): () => void {
    const side: Side = { process, accept: acceptBy(host, 'channel'), open: new Set() }
    const leave = (): void => {
      joined.delete(side)
      closeAll(side)
    }
    joined.add(side)
    process.onCrash(leave)
    time.after(1, mesh)
    return leave
  }

  return {
    transport: process => ({ label: 'channel', start: starting(host => join(process, host)) }),
    cut(name) {
      separated.add(name)
      for (const { sides, cut } of [...links]) if (sides.some(({ process }) => process.name === name)) cut()
    },
    heal(name) {
      separated.delete(name)
      time.after(1, mesh)
    },
  }
}
