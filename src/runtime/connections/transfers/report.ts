/** The body of a `progress` frame, and what each end concludes from it about the lanes. */

import { putUint32, uint32At } from '../../../codec/checksum'
import { DecodeError } from '../../../codec/format'
import type { Lane } from '../../../protocol/base/traffic'

/** The index is the lane's number on the wire. */
export const laneNames: readonly Lane[] = ['data', 'calls', 'votes', 'weak']

/** The state of a sender after the frames before the report. */
export interface Report {
  /** One bit for each lane in which messages wait. */
  readonly waiting: number
  /** The bytes of the current transfer that were sent, and an estimate of the rest. Both are 0 once it is over. */
  readonly sentBytes: number
  readonly leftBytes: number
}

const reportBytes = 9
const uint32Max = 0xffffffff

export function encodeReport({ waiting, sentBytes, leftBytes }: Report): Uint8Array {
  const body = new Uint8Array(reportBytes)
  body[0] = waiting
  putUint32(body, 1, Math.min(sentBytes, uint32Max))
  putUint32(body, 5, Math.min(leftBytes, uint32Max))
  return body
}

/** Ignores what a later release appends. Throws `DecodeError`. */
export function decodeReport(body: Uint8Array): Report {
  if (body.length < reportBytes) throw new DecodeError('truncated', body.length, 'a progress report', 'the end')
  return { waiting: body[0] as number, sentBytes: uint32At(body, 1), leftBytes: uint32At(body, 5) }
}

const afterMsMax = 5000

/** Tracks whether a lane is busy. It stays so for as long again, up to 5 s, since the answer is only made then. */
export class BusyTime {
  #sinceMs: number | undefined
  #untilMs = -Infinity

  set(isBusy: boolean, nowMs: number): void {
    if (isBusy) this.#sinceMs ??= nowMs
    else if (this.#sinceMs !== undefined) {
      this.#untilMs = Math.max(this.#untilMs, nowMs + Math.min(afterMsMax, nowMs - this.#sinceMs))
      this.#sinceMs = undefined
    }
  }

  isBusySince(timeMs: number): boolean {
    return this.#sinceMs !== undefined && this.#sinceMs <= timeMs
  }

  isBusy(nowMs: number): boolean {
    return this.#sinceMs !== undefined || nowMs < this.#untilMs
  }
}
