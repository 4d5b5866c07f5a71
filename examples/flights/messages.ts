// The protocol between the coordinator and a replica, which may run in another process.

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
export interface Snapshot {
  readonly values: readonly (readonly [path: string, value: number | string | boolean])[]
  readonly known: Known
  /** The size of the canonical encoding. */
  readonly bytes: number
  readonly sha256: string
}

/** A flight that asks for a gate, or leaves it. */
export interface GateTask {
  readonly gate: string
  readonly flight: number
  readonly isLeaving: boolean
}

/** The outcome of an operation on a gate, with the register's value if it succeeded. */
export type GateAnswer =
  | { readonly kind: 'ok'; readonly value: number }
  | { readonly kind: 'failed' }
  | { readonly kind: 'unknown' }

/** The outcome of a dispatcher's visit: the watch list, and the new session token. */
export type ShiftAnswer =
  | { readonly kind: 'ok'; readonly seen: readonly string[]; readonly token: SessionToken }
  | { readonly kind: 'failed' }

/** The outcome of writing or reading the briefing. */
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

/** The requests to a replica by kind, each with its argument and its response. */
export interface Requests {
  /** Writes the missing parts of a batch. Responds with the operation ids once they are on disk. */
  readonly batch: { readonly asked: Batch; readonly answer: readonly string[] }
  /** Books a gate for a flight, or releases it. */
  readonly gate: { readonly asked: GateTask; readonly answer: GateAnswer }
  /** Waits until the replica has caught up with the dispatcher's token, then adds a flight to the watch list. */
  readonly shift: {
    readonly asked: { readonly flight: string; readonly token?: SessionToken }
    readonly answer: ShiftAnswer
  }
  /** Writes the briefing, or reads it when there is none to write. */
  readonly briefing: { readonly asked: string | null; readonly answer: BriefingAnswer }
  readonly look: { readonly asked: null; readonly answer: Snapshot }
  readonly known: { readonly asked: null; readonly answer: Known }
  /** Waits until the replica is in sync with these peers. Responds with false after a timeout. */
  readonly settle: { readonly asked: readonly Region[]; readonly answer: boolean }
  /** Returns the durability of the changes with these operation ids. */
  readonly safety: { readonly asked: readonly string[]; readonly answer: Safety }
}

/** A request as it is sent. */
export interface ReplicaRequest<Kind extends keyof Requests = keyof Requests> {
  readonly id: number
  readonly kind: Kind
  readonly asked: Requests[Kind]['asked']
}

/** Sent before a batch is written, with the batches that the replica has received since its last report. */
export interface BatchStart {
  readonly kind: 'begins'
  readonly batch: number
  readonly news: Known
  /** How the delay figures are read at that moment. */
  readonly reading: Reading
  /** The number of replicas whose aircraft it shows. */
  readonly followed: number
}

/** A message from a replica. */
export type ReplicaMessage =
  | { readonly kind: 'started'; readonly port: number | undefined }
  | BatchStart
  | { readonly kind: 'answer'; readonly id: number; readonly answer: unknown }
  | { readonly kind: 'broken'; readonly error: string }

/** The three replicas and the links between them, wherever they are. */
export interface World {
  /** Undefined when the replica dies before it answers. */
  readonly ask: <Kind extends keyof Requests>(
    region: Region,
    kind: Kind,
    asked: Requests[Kind]['asked'],
  ) => Promise<Requests[Kind]['answer'] | undefined>
  /** Starts a replica that was killed, with what is on its disk. */
  readonly start: (region: Region) => Promise<void>
  /** Kills a replica at once. Resolves when it has exited and all its messages have been received. */
  readonly kill: (region: Region) => Promise<void>
  /** Cuts the links of east. */
  readonly cut: () => void
  readonly heal: () => void
  readonly close: () => Promise<void>
}

/** Starts the replicas. `begins` receives their reports before each write. */
export type MakeWorld = (options: {
  readonly gates: readonly string[]
  readonly begins: (region: Region, report: BatchStart) => void
}) => Promise<World>
