/**
 * A connection over an ordered message channel that has no connection events, such as a `MessagePort`.
 *
 * Each end sends `open` with a random number, and answers the peer's `open`. All other messages carry the recipient's
 * number, so those of an earlier connection are ignored. Received bytes are acknowledged, for backpressure. After a
 * disconnect, each end ignores `open` during its backoff, so the one with the longer delay reconnects.
 */

import { isBytes } from '../../codec/byte-values'
import { escapeControls } from '../../core/base/log-text'
import type { CloseCode, Connection, ConnectionHandlers, TransportHost } from '../../runtime/adapter'
import { soon } from '../../runtime/platform'
import { type Backoff, backoffMs, stableMsDefault } from './backoff'

/** The wire format: plain objects that every platform can clone. */
export type PortMessage =
  | { readonly meldkit: 'open'; readonly mine: number; readonly yours: number | undefined }
  | { readonly meldkit: 'frame'; readonly to: number; readonly frame: Uint8Array }
  | { readonly meldkit: 'taken'; readonly to: number; readonly bytes: number }
  | { readonly meldkit: 'close'; readonly to: number; readonly reason: string; readonly code: CloseCode }

/** A connection to one peer, which reconnects automatically. */
export interface PortLink {
  /** Starts the handshake. */
  readonly open: () => void
  /** Handles a message. Ignores those of other protocols. */
  readonly receive: (message: unknown) => void
  /** Closes the current connection. A reconnect may follow. */
  readonly close: (reason: string) => void
  /** Closes the current connection and stops reconnecting. */
  readonly stop: (reason: string) => void
  readonly isOpen: () => boolean
}

/** An acknowledgement is sent after this many bytes. `runtime/connections/outbound-queue.ts` relies on it. */
const confirmBytes = 64 * 1024

const reasonLengthMax = 200

/** Returns a connection that is not open yet. `post` sends a message to the peer. */
export function portLink(
  post: (message: PortMessage) => void,
  label: string,
  info: Readonly<Record<string, unknown>>,
  host: TransportHost,
  backoff: Backoff,
): PortLink {
  let mine = 0
  let theirs = 0
  let handlers: ConnectionHandlers | undefined
  let sentBytes = 0
  let takenBytes = 0
  let failures = 0
  let openedAt = 0
  /** The backoff timer. */
  let pause: ReturnType<typeof setTimeout> | undefined
  let isStopped = false

  function open(): void {
    if (isStopped || handlers !== undefined) return
    if (mine === 0) mine = 1 + host.random()
    post({ meldkit: 'open', mine, yours: theirs === 0 ? undefined : theirs })
  }

  function opened(number: number): void {
    if (handlers !== undefined) {
      if (number === theirs) return
      end('the other side has started again', 'ended')
    }
    // During the backoff, the peer has to wait for our `open`.
    if (isStopped || pause !== undefined) return
    theirs = number
    open()
    openedAt = performance.now()
    handlers = host.connected(connectionOf(mine))
  }

  const connectionOf = (own: number): Connection => ({
    label,
    info,
    send(frame) {
      if (own !== mine) return
      sentBytes += frame.length
      post({ meldkit: 'frame', to: theirs, frame })
    },
    bufferedBytes: () => (own === mine ? sentBytes : 0),
    // Deferred, because the caller may be inside `connected` and have no handlers yet.
    close: (reason, code) => soon(() => own === mine && close(reason, code)),
  })

  function frame(bytes: unknown): void {
    if (!isBytes(bytes) || bytes.length > host.frameBytesMax) {
      close(`expected frames of at most ${host.frameBytesMax} bytes`)
      return
    }
    takenBytes += bytes.length
    if (takenBytes >= confirmBytes) {
      post({ meldkit: 'taken', to: theirs, bytes: takenBytes })
      takenBytes = 0
    }
    handlers?.frame(bytes)
  }

  function end(reason: string, code: CloseCode | undefined): void {
    const ending = handlers
    if (ending === undefined) return
    handlers = undefined
    mine = 0
    theirs = 0
    sentBytes = 0
    takenBytes = 0
    failures = performance.now() - openedAt >= (backoff.stableMs ?? stableMsDefault) ? 1 : failures + 1
    ending.closed(reason, code)
    if (isStopped) return
    pause = setTimeout(
      () => {
        pause = undefined
        open()
      },
      backoffMs(failures, host.random(), backoff),
    )
  }

  function close(reason: string, code: CloseCode = 'ended'): void {
    if (handlers === undefined) return
    post({ meldkit: 'close', to: theirs, reason: reason.slice(0, reasonLengthMax), code })
    end(reason, code)
  }

  return {
    open,
    close,
    isOpen: () => handlers !== undefined,
    receive(message) {
      const data = message as Partial<Record<string, unknown>> | null
      if (typeof data !== 'object' || data === null) return
      if (data.meldkit === 'open' && isNumber(data.mine)) opened(data.mine)
      else if (handlers === undefined || data.to !== mine) return
      else if (data.meldkit === 'frame') frame(data.frame)
      else if (data.meldkit === 'taken' && isNumber(data.bytes)) sentBytes = Math.max(0, sentBytes - data.bytes)
      else if (data.meldkit === 'close')
        end(
          typeof data.reason === 'string' ? escapeControls(data.reason.slice(0, reasonLengthMax)) : 'closed',
          // Earlier releases send no code.
          data.code === 'refused' || data.code === 'final' || data.code === 'ended' ? data.code : undefined,
        )
    },
    stop(reason) {
      isStopped = true
      clearTimeout(pause)
      close(reason)
    },
  }
}

const isNumber = (value: unknown): value is number => Number.isSafeInteger(value) && (value as number) > 0
