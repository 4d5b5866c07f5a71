// Users who edit, sync and undo, for tests that follow a story.

import {
  type AnyCrdt,
  change,
  compact,
  decode,
  type Edit,
  encode,
  merge,
  type Replica,
  reconcile,
  record,
  replica,
  undo,
  undoHistory,
  versionOf,
  view,
} from 'meldkit'

/** A replica with an undo history. Its methods can be chained. */
export class User<T extends AnyCrdt> {
  now: Replica<T>
  history
  constructor(
    readonly type: T,
    id: string,
  ) {
    this.now = replica(type, id)
    this.history = undoHistory(type)
  }
  get view() {
    return view(this.type, this.now)
  }
  keep([next]: readonly [Replica<T>, ...unknown[]]) {
    this.history = record(this.type, this.history, this.now, next)
    this.now = next
    return this
  }
  edit(recipe: (edit: Edit<T>) => unknown) {
    return this.keep(change(this.type, this.now, recipe))
  }
  set(value: unknown) {
    return this.keep(reconcile(this.type, this.now, value as never))
  }
  undo(verb = undo) {
    ;({ replica: this.now, history: this.history } = verb(this.type, this.now, this.history))
    return this
  }
  hear(other: User<T>) {
    this.now = merge(this.type, this.now, decode(this.type, encode(this.type, other.now)))
    return this
  }
  compact() {
    this.now = compact(this.type, this.now, versionOf(this.now.seen))[0]
    return this
  }
}

/** Returns Ann and Bob, who both start with a value that neither can undo. */
export function pair<T extends AnyCrdt>(type: T, value: unknown): [User<T>, User<T>] {
  const start = new User(type, 'start').set(value)
  return [new User(type, 'ann').hear(start), new User(type, 'bob').hear(start)]
}
