/**
 * States that are built when a part of them is first read: the delta of one edit, and a text with a tail.
 *
 * The result is cached outside the state, so a version can be frozen, and its copies hold only its own fields.
 */
import { emptyState, type SequenceState } from '../state'

type State = SequenceState<string>

/** A lazy state. Building it changes neither the floor nor the revivals of `base`. */
export interface LazyState extends State {
  readonly base?: State
  build(): State
}

/** The lazy states that have been built. */
export const built: WeakMap<State, State> = /* @__PURE__ */ new WeakMap()

/** Returns the ordinary state that a lazy one stands for. */
export function builtState(lazy: LazyState): State {
  if (!built.has(lazy)) built.set(lazy, lazy.build())
  return built.get(lazy) as State
}

/** The prototype that gives a lazy state its parts. */
export const lazyParts: State & ThisType<LazyState> = {
  get root() {
    return builtState(this).root
  },
  get writerLogs() {
    return builtState(this).writerLogs
  },
  get pending() {
    return builtState(this).pending
  },
  get floor() {
    return (this.base ?? emptyState()).floor
  },
  get revivals() {
    return (this.base ?? emptyState<string>()).revivals
  },
}
