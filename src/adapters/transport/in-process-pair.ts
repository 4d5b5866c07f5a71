/** One connection within a process, with both of its ends. */
import type { CloseCode, Connection, ConnectionHandlers, TransportHost } from '../../runtime/adapter'
import { soon } from '../../runtime/platform'
import { later } from './backoff'

/** The two participants, and the state of the network between them. */
export interface Route {
  /** A server comes before its client. */
  readonly names: readonly [string, string]
  readonly hasServer: boolean
  state: 'whole' | 'cut' | 'stalled'
}

/** One end of a connection. */
interface End {
  handlers: ConnectionHandlers | undefined
  /** Frames in flight to this end. Each timer delivers the oldest, so the order holds when the delay changes. */
  flying: Uint8Array[]
  /** Frames that have arrived but are not read yet. */
  inbox: Uint8Array[]
  isReading: boolean
  /** Bytes sent from this end that the other has not read. */
  sentBytes: number
}

const newEnd = (): End => ({ handlers: undefined, flying: [], inbox: [], isReading: true, sentBytes: 0 })

/** Opens both ends, and returns a function that closes them. `onClosed` is called once, after both have closed. */
export function openPair(
  route: Route,
  hosts: readonly [Pick<TransportHost, 'connected'>, Pick<TransportHost, 'connected'>],
  delay: { readonly ms: number },
  onClosed: (code: CloseCode) => void,
): (reason: string) => void {
  const ends = [newEnd(), newEnd()] as const
  let isOpen = true
  let isClosing = false

  function close(reason: string, code: CloseCode = 'ended'): void {
    if (isClosing) return
    isClosing = true
    // Deferred, because the caller may be inside `connected` and have no handlers yet. Frames sent earlier still
    // arrive.
    soon(() => {
      isOpen = false
      for (const { handlers } of ends) handlers?.closed(reason, code)
      onClosed(code)
    })
  }

  function take(from: End, to: End): void {
    while (isOpen && to.isReading && to.inbox.length > 0) {
      const frame = to.inbox.shift() as Uint8Array
      from.sentBytes -= frame.length
      to.handlers?.frame(frame)
    }
  }

  const connectionOf = (from: End, to: End, label: string): Connection => ({
    label: `in-process ${label}`,
    info: { name: label },
    ...(route.hasServer && { isIncoming: from === ends[0] }),
    bufferedBytes: () => from.sentBytes,
    close,
    send(frame) {
      if (isClosing || route.state === 'stalled') return
      from.sentBytes += frame.length
      to.flying.push(frame)
      const arrive = () => {
        const first = to.flying.shift() as Uint8Array
        if (route.state === 'stalled') {
          from.sentBytes -= first.length
          return
        }
        to.inbox.push(first)
        take(from, to)
      }
      if (delay.ms === 0) soon(arrive)
      else later(arrive, delay.ms)
    },
    setReading(isReading) {
      from.isReading = isReading
      if (isReading) soon(() => take(to, from))
    },
  })

  ends[0].handlers = hosts[0].connected(connectionOf(ends[0], ends[1], route.names[1]))
  ends[1].handlers = hosts[1].connected(connectionOf(ends[1], ends[0], route.names[0]))
  return close
}
