/**
 * The one stream that all processes of a cluster follow: it carries takeovers, changed permissions and signs of life.
 */

import { byteReader } from '../core/codec/byte-reader'
import { byteWriter } from '../core/codec/byte-writer'
import { DecodeError } from '../core/codec/decode-error'
import type { Json } from '../core/codec/value'
import { StorageError } from '../store/adapter'
import type { RelayEngine } from '../store/engine-adapter'
import type { Clock } from '../store/platform'
import type { ClientFilter } from './options'

/** `moved`: the claim with this key has been replaced. `ask`: is the process at this address `alive`? `missed`: notices may have been lost; it is never sent. */
export type Notice =
  | { readonly kind: 'moved'; readonly room: string; readonly key: string }
  | { readonly kind: 'reauthorize'; readonly filter: ClientFilter; readonly from: string }
  | { readonly kind: 'ask' | 'alive'; readonly address: string }
  | { readonly kind: 'missed' }

export interface Notices {
  /** @throws StorageError when the engine does not confirm it. */
  readonly send: (notice: Notice) => Promise<void>
  readonly stop: () => void
}

const deadline = { deadlineMs: 5000 }
const retryMs = 500
/** An empty snapshot lets the engine drop old notices. All processes count from a snapshot, so they take it at the same position. */
const noticesPerSnapshot = 1000

/** Follows the stream. A new process also receives some old notices, which concern none of its clients. */
export function notices(engine: RelayEngine, stream: string, clock: Clock, receive: (notice: Notice) => void): Notices {
  let stop = (): void => {}
  let isStopped = false

  async function follow(isAfterGap: boolean): Promise<void> {
    const snapshot = await engine.loadSnapshot(stream, deadline)
    if (isStopped) return
    if (snapshot.kind !== 'ok') {
      stop = clock.after(retryMs, () => void follow(true), false)
      return
    }
    if (isAfterGap) receive({ kind: 'missed' })
    let count = 0
    stop = await engine.follow(stream, snapshot.value?.upTo, {
      message(bytes, upTo) {
        if (++count % noticesPerSnapshot === 0)
          void engine.saveSnapshot(stream, { bytes: Uint8Array.of(0), upTo }, deadline)
        receive(noticeIn(bytes))
      },
      gap: () => void follow(true),
      connected() {},
    })
    if (isStopped) stop()
  }

  void follow(false)
  return {
    async send(notice) {
      const writer = byteWriter()
      writer.value(notice as Json)
      const sent = await engine.publish(stream, writer.copy(), deadline)
      if (sent.kind !== 'ok')
        throw new StorageError(
          'failed',
          `The other processes may not have been notified. ${engine.label}: ${sent.reason}`,
        )
    },
    stop() {
      isStopped = true
      stop()
    },
  }
}

function noticeIn(bytes: Uint8Array): Notice {
  try {
    return (byteReader(bytes, 0, bytes.length).value() as Notice | null) ?? { kind: 'missed' }
  } catch (error) {
    if (error instanceof DecodeError) return { kind: 'missed' }
    throw error
  }
}
