/**
 * The state with which a member detects that it lost data, and how it is saved and sent.
 *
 * A member numbers its disk writes. A mark identifies one such write, and peers remember the latest mark of each
 * member.
 */

import { type Champ, emptyChamp } from '../../core/collections/champ'
import { votersOf } from '../../protocol/base/members'
import { persist, send } from '../../protocol/kernel/effects'
import type { StepContext } from '../../protocol/kernel/part'
import {
  encodeReport,
  encodeStop,
  type FieldStop,
  type Loss,
  type Mark,
  noWrites,
  type RecoveryMessage,
  type Report,
  reportOfMarks,
  reportRecord,
  stopRecord,
  type WriteHistory,
  withWrite,
} from './report'

/**
 * `history` includes writes that are not on disk yet. `marks` includes this member itself if the storage is a backup,
 * or was copied from another member.
 */
export interface RecoveryState extends Report {
  readonly hasBegun: boolean
  /**
   * The history on disk. Only this one is sent: a write that a crash takes back was never acknowledged, so it is no
   * loss.
   */
  readonly saved: WriteHistory
  readonly savedLoss: Loss | undefined
  /** The pending writes, and the peers whose answers wait for each. */
  readonly writes: readonly (Omit<Report, 'marks'> & { readonly token: number; readonly to: readonly string[] })[]
  /** How many handshakes end the check after a start (`voting.deferred`), and the members that have sent theirs. */
  readonly needed: number
  readonly heard: readonly string[]
  /** True if `marks` has changed since the last write. */
  readonly isDirty: boolean
  /** On a sole member: the clients that have its last saved mark, or know of its loss. */
  readonly informed: Champ<string, true>
  /** On a sole member: the stop of some fields. It is undefined while `loss` stops them all. */
  readonly stop: FieldStop | undefined
  /** The write that saves the latest fields of `stop`, or 0 once they are on disk. */
  readonly stopToken: number
  /** The connected clients that have asked for a field of `stop`. Only they are sent the loss. */
  readonly refused: Champ<string, true>
  /** On a client: the last mark from each sole member, and whether one has changed since the last write. */
  readonly witnessed: ReadonlyMap<string, Mark>
  readonly isWitnessedDirty: boolean
}

/** Received marks are saved with the next vote, or after this time. A write for each would delay that vote. */
export const saveMs = 50

export const noMarks: ReadonlyMap<string, Mark> = /* @__PURE__ */ new Map()

export const emptyRecovery = (): RecoveryState => ({
  ...reportOfMarks(noMarks),
  hasBegun: false,
  saved: noWrites,
  savedLoss: undefined,
  writes: [],
  needed: 0,
  heard: [],
  isDirty: false,
  informed: emptyChamp(),
  stop: undefined,
  stopToken: 0,
  refused: emptyChamp(),
  witnessed: noMarks,
  isWitnessedDirty: false,
})

export interface WithRecovery {
  recovery: RecoveryState
}

export type RecoveryContext = StepContext & WithRecovery

export function update(context: RecoveryContext, changes: Partial<RecoveryState>): void {
  context.recovery = { ...context.recovery, ...changes }
}

/** Returns the other members, or an empty list if this node is not a member. */
export function otherMembers({ self, members, isRemoved }: StepContext): readonly string[] {
  const voters = votersOf(members)
  return isRemoved || !voters.includes(self) ? [] : voters.filter(name => name !== self)
}

/** Saves the recovery state. Once it is on disk, the peers in `to` receive the number of the latest write. */
export function save(context: RecoveryContext, to: readonly string[]): void {
  const { history, marks, loss, stop, writes } = context.recovery
  if (stop !== undefined) persist(context, stopRecord, encodeStop(stop, history))
  const token = persist(context, reportRecord, encodeReport({ history, marks, loss: stop ? 'older' : loss }))
  update(context, { writes: [...writes, { token, history, loss, to }], isDirty: false })
}

/** Counts one more write, and saves the record. */
export function saveNext(context: RecoveryContext, to = otherMembers(context)): void {
  update(context, { history: withWrite(context.recovery.history, context.life) })
  save(context, to)
}

export function sendReport(
  context: RecoveryContext,
  to: readonly string[],
  kind: RecoveryMessage['kind'],
  marks = context.recovery.marks,
): void {
  const { saved: history, loss } = context.recovery
  for (const name of to) send<RecoveryMessage>(context, name, { to: 'recovery', kind, history, marks, loss })
}
