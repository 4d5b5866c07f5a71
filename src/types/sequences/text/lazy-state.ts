/**
 * States that are built when a part of them is first read: the delta of one edit, and a text with a tail.
 *
 * Each caches the result in a private field, which stays writable in a frozen version and is left out of its copies.
 * The constructor sets it, or the engine would take it for a constant and discard compiled code at the first read.
 */
import { emptyState, type SequenceState } from '../state'

type State = SequenceState<string>

/** A lazy state. Building it changes neither the floor nor the revivals of `base`. */
export interface LazyState extends State {
  readonly base?: State
  /** Returns the ordinary state that this one stands for. */
  built(): State
}

/** Returns the ordinary state that a state stands for, or the state itself. */
export function builtState(state: State): State {
  return (state as Partial<LazyState>).built?.() ?? state
}

/** The prototype that gives a lazy state its parts. */
export const lazyParts: State & ThisType<LazyState> = {
  get root() {
    return this.built().root
  },
  get writerLogs() {
    return this.built().writerLogs
  },
  get pending() {
    return this.built().pending
  },
  get floor() {
    return (this.base ?? emptyState()).floor
  },
  get revivals() {
    return (this.base ?? emptyState<string>()).revivals
  },
}
