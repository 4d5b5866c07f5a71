// What the coordinator and a replica say to each other, whether the replica runs in a process of its own or not.

import type { SessionToken } from 'meldkit'
import type { Reading } from './figures'
import type { Region } from './regions'
import type { Task } from './tasks'

/** Tasks that one replica writes as a whole, in time order. */
export interface Batch {
  readonly number: number
  readonly region: Region
  /** The time of the last of them, at which all are written. */
  readonly at: number
  readonly tasks: readonly Task[]
}

/** The numbers of the batches that a replica shows: on the board, and in the log. */
export interface Known {
  readonly board: readonly number[]
  readonly log: readonly number[]
}

/** All that a replica shows. */
export interface Look {
  readonly values: readonly (readonly [path: string, value: number | string | boolean])[]
  readonly known: Known
  /** Of the canonical bytes. */
  readonly bytes: number
  readonly sha256: string
}

/** A flight that asks for a gate, or leaves it. */
export interface GateTask {
  readonly gate: string
  readonly flight: number
  readonly isLeaving: boolean
}

/** What comes of an operation on a gate: what the register holds then, or not. */
export type GateAnswer =
  | { readonly kind: 'ok'; readonly value: number }
  | { readonly kind: 'failed' }
  | { readonly kind: 'unknown' }

/** What the dispatcher sees when he comes, and the token with which he goes. */
export type ShiftAnswer =
  | { readonly kind: 'ok'; readonly seen: readonly string[]; readonly token: SessionToken }
  | { readonly kind: 'failed' }

/** What comes of writing or reading the briefing. */
export type BriefingAnswer =
  | { readonly kind: 'ok'; readonly value: string }
  | { readonly kind: 'failed' }
  | { readonly kind: 'unknown' }

/**
 * How safe changes are: how many are on the replica's own disk, on those of a majority, on all three; or in an engine.
 */
export interface Safety {
  readonly changes: number
  readonly saved: number
  readonly majority: number
  readonly all: number
}

/** What a replica is asked, by kind: what it is told, and what it answers. */
export interface Asks {
  /** Writes a batch, or what is missing of it; the answer comes when it is on the disk, with the operations' names. */
  readonly batch: { readonly asked: Batch; readonly answer: readonly string[] }
  /** Books a gate for a flight, or releases it. */
  readonly gate: { readonly asked: GateTask; readonly answer: GateAnswer }
  /** Lets the dispatcher in, if all is here that he has seen, and adds a flight to those that he watches. */
  readonly shift: {
    readonly asked: { readonly flight: string; readonly token?: SessionToken }
    readonly answer: ShiftAnswer
  }
  /** Writes the briefing, or reads it when there is none to write. */
  readonly briefing: { readonly asked: string | null; readonly answer: BriefingAnswer }
  readonly look: { readonly asked: null; readonly answer: Look }
  readonly known: { readonly asked: null; readonly answer: Known }
  /**
   * Waits until the replica and these others have the same, as far as each has heard; false when that takes too long.
   */
  readonly settle: { readonly asked: readonly Region[]; readonly answer: boolean }
  /** How safe the changes are that have these names. */
  readonly safety: { readonly asked: readonly string[]; readonly answer: Safety }
}

/** One question, as it is sent. */
export interface Ask<Kind extends keyof Asks = keyof Asks> {
  readonly id: number
  readonly kind: Kind
  readonly asked: Asks[Kind]['asked']
}

/** Said before a batch is written: what the replica shows that it had not said before. */
export interface Begins {
  readonly kind: 'begins'
  readonly batch: number
  readonly news: Known
  /** How the delay figures are read at that moment. */
  readonly reading: Reading
  /** Of how many replicas it shows the aircraft. */
  readonly followed: number
}

/** What a replica says. */
export type Said =
  | { readonly kind: 'started'; readonly port: number | undefined }
  | Begins
  | { readonly kind: 'answer'; readonly id: number; readonly answer: unknown }
  | { readonly kind: 'broken'; readonly error: string }

/** The three replicas and the links between them, wherever they are. */
export interface World {
  /** Undefined when the replica dies before it answers. */
  readonly ask: <Kind extends keyof Asks>(
    region: Region,
    kind: Kind,
    asked: Asks[Kind]['asked'],
  ) => Promise<Asks[Kind]['answer'] | undefined>
  /** Starts a replica that was killed, with what is on its disk. */
  readonly start: (region: Region) => Promise<void>
  /** Ends it in the middle of whatever it does. Resolves when it is dead and all that it said was heard. */
  readonly kill: (region: Region) => Promise<void>
  /** Cuts the links of east. */
  readonly cut: () => void
  readonly heal: () => void
  readonly close: () => Promise<void>
}

/** Makes a world whose replicas have started; `begins` is told what replicas say before they write. */
export type MakeWorld = (options: {
  readonly gates: readonly string[]
  readonly begins: (region: Region, said: Begins) => void
}) => Promise<World>
