/** The parts of a link that its framing and its transfers use. */

import type { Connection } from '../adapter'
import type { Clock } from '../platform'
import type { FrameKind, FrameReader } from './frame'
import type { Grant } from './handshake'
import type { LinkClock, LinksLimits } from './link-options'
import type { OutboundQueue } from './outbound-queue'

export type Stage = 'hello' | 'admitting' | 'welcome' | 'open' | 'closed'

/** The store of a link. */
export interface TransferHost {
  readonly clock: Clock
  readonly random: () => number
  /** Notifies the listeners of its status. */
  readonly settled: () => void
}

/** All links of a node share one such object. */
export interface FramingSetup {
  readonly limits: LinksLimits
  readonly timers: LinkClock
  /** Without it, messages are neither paced nor resumed. */
  readonly host?: TransferHost
}

/** `link.ts` describes these members. */
export interface FramedLink {
  readonly setup: FramingSetup
  readonly connection: Connection
  readonly isIncoming: boolean
  readonly stage: Stage
  readonly level: number
  readonly name: string
  readonly life: number
  readonly given: Grant | undefined
  readonly received: Grant | undefined
  readonly outbound: OutboundQueue
  readonly framing: {
    readonly reader: FrameReader
    readonly write: (kind: FrameKind, body?: Uint8Array, flags?: number) => void
    readonly checkQueue: () => void
  }
  readonly stop: (reason: string) => void
  readonly fail: (error: unknown) => void
}

/** Returns the size from which a message is long. Tests scale all sizes down through `frameBytesMax`. */
export const longBytesOf = ({ setup }: FramedLink): number => Math.min(4096, setup.limits.frameBytesMax >> 2)
