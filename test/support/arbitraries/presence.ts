import fc from 'fast-check'
import { type Json, type Presence, presence } from 'meldkit'
import type { Write } from 'meldkit/laws'
import { type Fixture, fixture, type Model, writtenFor } from './model'

export type PresenceOp =
  | { readonly kind: 'set'; readonly value: number }
  | { readonly kind: 'leave' }
  | { readonly kind: 'evict'; readonly beforeMs: number }

type W = Write<PresenceOp>

const model: Model<PresenceOp> = {
  value: writes =>
    Object.fromEntries(shown(writes).map(({ by, op }) => [by, writtenFor((op as { value: number }).value)])),
  // The effect of other edits depends on their author, which is unknown here. So nested fixtures only use `set`.
  acts: op => op.kind === 'set',
  alive: writes => shown(writes).length > 0,
}

/** Returns the writes that no later set, leave or eviction has removed. */
function shown(writes: readonly W[]): readonly W[] {
  return writes.filter(write => {
    if (write.op.kind !== 'set') return false
    return !writes.some(({ op, by, saw }) => {
      if (!saw.has(write.number)) return false
      return op.kind === 'evict' ? by !== write.by && write.stamp < op.beforeMs * 1024 : by === write.by
    })
  })
}

const setting = fc.nat(3).map((value): PresenceOp => ({ kind: 'set', value }))

export const presenceFixture: Fixture<Presence<Json>, PresenceOp> = fixture({
  name: 'presence',
  type: presence<Json>(),
  edits: fc.oneof(
    { weight: 6, arbitrary: setting },
    { weight: 2, arbitrary: fc.constant<PresenceOp>({ kind: 'leave' }) },
    { weight: 3, arbitrary: fc.nat(4).map((beforeMs): PresenceOp => ({ kind: 'evict', beforeMs })) },
  ),
  apply(edit, op) {
    if (op.kind === 'set') edit.set(writtenFor(op.value))
    else if (op.kind === 'leave') edit.leave()
    else edit.evict(op.beforeMs)
  },
  show: op =>
    op.kind === 'set' ? `set ${op.value}` : op.kind === 'leave' ? 'leave' : `evict before ${op.beforeMs} ms`,
  // A replica cannot write another's slot. test/types/presence.test.ts covers reconciling its own.
  reconciles: (now, next) => JSON.stringify(now) === JSON.stringify(next),
  // An undo cannot restore the slot of another replica.
  undoes: (before, after) =>
    Object.keys((before ?? {}) as object).every(id => Object.hasOwn((after ?? {}) as object, id)),
  model,
})

/** Presence that is only ever set. */
export const presentFixture: Fixture<Presence<Json>, PresenceOp> = { ...presenceFixture, edits: setting }
