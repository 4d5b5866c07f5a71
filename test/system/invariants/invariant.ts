// The form of an invariant. Its sentence also stands at its field in src/, and its mutant shows that it can fail.

import type { NodeState } from '../../../src/protocol/state/node-state'

/** Returns true if the state after a step is legal. `before` is the state before that step. */
export type Check<State = NodeState> = (node: State, before: State) => boolean

/** The checks, by the sentence that follows `Invariant:` in the source. */
export type Invariants<State = NodeState> = Readonly<Record<string, Check<State>>>

/** The invariants of one area of the protocol. */
export interface Area<State = NodeState> {
  readonly invariants: Invariants<State>
  /** Returns the objects that the checks read. They are skipped after a step that replaces none of these. */
  readonly reads: (node: State) => readonly unknown[]
  /** The files or folders of src/ that state the invariants. */
  readonly statedIn: readonly string[]
}
