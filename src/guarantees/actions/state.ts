/** The state of a server that runs actions, including the queue of calls that wait for the next batch. */

import type { Json } from '../../codec/value'
import type { Champ } from '../../core/collections/champ'
import type { DataClass } from '../../node/node-message'
import type { ReplicatedSettings } from '../../node/replicated/settings'
import type { Delta } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import type { StandardSchema } from '../../types/schema'
import type { StrongContext } from '../strong/state'
import type { FollowUp, FollowUps } from './follow-ups'
import type { Answer, CallRequest, Result } from './messages'
import type { Results } from './results'

/** An action as the server runs it. */
export interface Definition {
  readonly schema: StandardSchema
  readonly run: (context: never, args: never) => unknown
}

/** A field of the schema. `of` is set if it syncs as eventual or causal data. */
export interface ActionField {
  readonly name: string
  readonly label: string
  readonly key: string
  readonly at: number
  readonly type: AnyCrdt
  readonly of?: DataClass
  readonly datum: { readonly guarantee: string }
}

/** The permissions of a caller. */
export interface CallerRights {
  readonly user: Json | undefined
  /** A digest of the user's id. */
  readonly owner: string
  readonly actions: true | readonly string[]
  /** Undefined means all fields. */
  readonly read: readonly string[] | undefined
  /** True for the server's own code. It can name a user, and deliver follow-ups. */
  readonly isTrusted: boolean
}

/** The store that runs actions. */
export interface ActionsHost {
  readonly definitions: ReadonlyMap<string, Definition>
  readonly fields: readonly ActionField[]
  /** Returns undefined while a peer is not connected, or its permissions are changing. */
  readonly rightsOf: (peer: string) => CallerRights | undefined
  /** Returns the name of the room. Undefined outside `rooms`. */
  readonly room: () => string | undefined
  /** Throws if `later` cannot reach a room with this name. */
  readonly checkRoom: (room: unknown) => void
  /** Returns true once the store closes, and while another store holds its storage. */
  readonly isStopped: () => boolean
  /** Returns why the process has no memory for so many bytes. */
  readonly checkGrowth: (bytes: number) => string | undefined
  /** Schedules a `RunMessage` and the delivery of outgoing follow-ups. Calling it twice is harmless. */
  readonly notify: () => void
}

export interface ActionsSettings extends ActionsHost {
  readonly replicated: ReplicatedSettings
  /** The keys of the strong registers. */
  readonly keys: readonly string[]
}

/** A call that waits for the next batch. */
export interface Waiting {
  readonly from: string
  readonly ask: CallRequest
  readonly weight: number
}

/** The calls of one peer that wait. */
export interface Load {
  /** Their positions in the queue, by operation. */
  readonly positions: Champ<string, number>
  readonly weight: number
}

/** The results for one peer. `hasEdits` is true if its calls changed eventual or causal data. */
export interface Reply {
  readonly answers: Answer[]
  hasEdits: boolean
}

/** A batch that is being written. Its edits and results are published once the write is durable. */
export interface Staged {
  readonly token: number
  readonly deltas: { readonly [Of in DataClass]?: Delta<AnyCrdt> | undefined }
  readonly replies: ReadonlyMap<string, Reply>
  /** The follow-ups for other rooms that it has ended. */
  readonly ended: readonly FollowUp[]
  readonly before: { readonly results: Results; readonly followUps: FollowUps }
}

export interface ActionsState {
  readonly results: Results
  readonly followUps: FollowUps
  /** The waiting calls by position, from `first` up to `end`. Those of a disconnected peer leave gaps. */
  readonly waiting: Champ<number, Waiting>
  readonly first: number
  readonly end: number
  /** The first call that no batch has seen. Queued ones before it wait for the end of a pause. */
  readonly unseen: number
  readonly loads: Champ<string, Load>
  /** The approximate memory of the waiting calls. */
  readonly waitingBytes: number
  /** The results from other rooms, by follow-up id. */
  readonly answered: Champ<string, Result>
  readonly staged: Staged | undefined
  /** The time of the follow-up for which the timer runs. */
  readonly timedMs: number | undefined
}

export interface WithActions {
  actions: ActionsState
}

/** It has `strong` only if the schema has strong fields. */
export type ActionsContext = StrongContext & WithActions

export function updateActions(context: WithActions, parts: Partial<ActionsState>): void {
  context.actions = { ...context.actions, ...parts }
}
