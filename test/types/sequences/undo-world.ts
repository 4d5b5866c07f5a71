// Seeded histories of three replicas that edit, undo and redo a sequence. In the model, an undo disables a change, a
// redo enables it, and the document is the result of all enabled changes.

import { deepStrictEqual } from 'node:assert'
import {
  type AnyCrdt,
  at,
  change,
  changesSince,
  compact,
  type Delta,
  decode,
  diff,
  encode,
  merge,
  type Replica,
  record,
  redo,
  replica,
  undo,
  undoHistory,
  versionOf,
  view,
} from 'meldkit'
import { emptyContext } from '../../../src/clocks/causal-context'
import { randomFrom, randomInt } from '../../../src/core/base/random'
import { deletion, insertion, type Sequence, type SequenceEdit, together, visible } from './naive-fugue'

// biome-ignore lint/suspicious/noExplicitAny: the mutators and views of several types
type Any = any

/** A sequence of letters, in whatever type. */
export interface Subject {
  readonly type: AnyCrdt
  replace(edit: Any, index: number, count: number, letters: string): void
  letters(view: Any): string
  /** An edit that the model does not know. */
  other?(edit: Any, roll: Roll): void
}

type Roll = (below: number) => number
type Change = SequenceEdit<string>

interface Event {
  readonly delta: Delta<AnyCrdt>
  readonly saw: readonly Event[]
  readonly changes: readonly Change[]
  readonly isOn: boolean
}

/** A seeded random number generator. */
export function dieOf(seed: number): Roll {
  let random = randomFrom(seed)
  return below => {
    const [value, next] = randomInt(random, below)
    random = next
    return value
  }
}

function modelOf(events: readonly Pick<Event, 'changes' | 'isOn'>[]): Sequence<string> {
  const switches = [...new Map(events.flatMap(({ changes, isOn }) => changes.map(each => [each, isOn] as const)))]
  return {
    elements: new Set(switches.flatMap(([{ inserted }]) => inserted)),
    deleted: new Set(switches.flatMap(([{ inserted, deleted }, isOn]) => (isOn ? deleted : inserted))),
  }
}

const lettersOf = (sequence: Sequence<string>) =>
  visible(sequence)
    .map(({ value }) => value)
    .join('')

/**
 * Runs one history and returns all its deltas and the last version; throws where a law fails. With `forgets`, replicas
 * also compact and make other edits, and must only agree. `history` compacts as a store does, `tombstones` as `compact`
 * does.
 */
export function undoWorld(subject: Subject, seed: number, forgets?: 'history' | 'tombstones'): Delta<AnyCrdt>[] {
  const { type } = subject
  const roll = dieOf(seed)
  const events: Event[] = []
  const versions: Replica<AnyCrdt>[] = []
  const users = ['bob', 'ann', 'cy'].map(id => ({
    now: replica(type, id),
    history: undoHistory(type),
    knows: new Set<Event>(),
    undos: [] as Change[][],
    redos: [] as Change[][],
  }))
  type User = (typeof users)[number]
  const wire = (delta: Delta<AnyCrdt>) => decode(type, encode(type, delta))
  const shown = (version: Delta<AnyCrdt>) => subject.letters(view(type, version))
  const known = (user: User) => events.filter(event => user.knows.has(event))
  const same = (a: unknown, b: unknown, what: string) => deepStrictEqual({ seed, [what]: a }, { seed, [what]: b })
  const receive = (user: User, delta: Delta<AnyCrdt>, delivered: readonly Event[]) => {
    user.now = merge(type, user.now, roll(2) === 0 ? wire(delta) : delta)
    for (const event of delivered) user.knows.add(event)
  }
  const publish = (
    user: User,
    [now, delta]: readonly [User['now'], Delta<AnyCrdt>],
    changes: Change[],
    isOn = true,
  ) => {
    const event = { delta, saw: known(user), changes, isOn }
    events.push(event)
    user.knows.add(event)
    user.now = now
  }
  const check = (user: User) => {
    if (!forgets) same(shown(user.now), lettersOf(modelOf(known(user))), 'model')
    versions.push(user.now)
  }

  function edit(user: User): void {
    const { length } = shown(user.now)
    const index = roll(length + 1)
    const count = roll(length - index + 1)
    const counter = 4 * events.length
    const letters = Array.from({ length: count > 0 ? 2 * roll(2) : 1 + roll(4) }, (_, i) =>
      String.fromCharCode(0x4e00 + counter + i),
    )
    const model = modelOf(known(user))
    const made = together(
      deletion(model, index, count),
      insertion(model, index + count, letters, { by: user.now.id, counter }),
    )
    const done = change(type, user.now, edit =>
      forgets && subject.other && roll(3) === 0
        ? subject.other(edit, roll)
        : subject.replace(edit, index, count, letters.join('')),
    )
    const joins = user.redos.length === 0 && user.history.undos.at(-1)?.now !== undefined && roll(4) === 0
    // After a reload the two versions share nothing.
    const before = roll(4) === 0 ? { ...user.now, state: wire(user.now).state } : user.now
    user.history = record(type, user.history, before, done[0], { now: 0, groupMs: joins ? 0 : -1 })
    user.undos.push([...((joins && user.undos.pop()) || []), made])
    user.redos = []
    publish(user, done, [made])
  }

  function cross(user: User, isOn: boolean): void {
    const [from, to] = isOn ? [user.redos, user.undos] : [user.undos, user.redos]
    const changes: Change[] = []
    const switched = () => lettersOf(modelOf([...known(user), { changes, isOn }]))
    for (const start = switched(); from.length > 0 && switched() === start; ) changes.push(...from.pop()!)
    const done = (isOn ? redo : undo)(type, user.now, user.history)
    if (done.changed) to.push(changes)
    user.history = done.history
    publish(user, [done.replica, done.delta], changes, isOn)
  }

  function forget(user: User): void {
    if (forgets === 'tombstones')
      for (const each of users) for (const event of events) receive(each, event.delta, [event])
    const isOpen = forgets === 'history'
    const compacting = {
      ...type,
      compact: (state: unknown, horizon: Any) => type.compact(state, { ...horizon, isOpen }),
    }
    const done = compact(compacting, user.now, versionOf(user.now.seen))
    same(shown(done[0]), shown(user.now), 'compacted')
    publish(user, done, [])
  }

  for (let step = 0; step < 50; step++) {
    const [user, peer, what] = [users[roll(3)]!, users[roll(3)]!, roll(20)]
    if (what < 6) {
      const sent = [
        () => peer.now,
        () => diff(type, peer.now, user.now),
        () => changesSince(type, peer.now, user.now.seen).delta,
      ]
      receive(user, sent[what % 3]!(), known(peer))
    } else if (what < 8) {
      const event = events.at(-1 - roll(4))
      if (event) receive(user, event.delta, [event])
    } else {
      // The model cannot predict the value while dependencies are missing.
      for (const event of new Set(
        known(user)
          .flatMap(({ saw }) => saw)
          .reverse(),
      ))
        if (!user.knows.has(event)) receive(user, event.delta, [event])
      check(user)
      if (what < 13) edit(user)
      else if (what === 13 && forgets) forget(user)
      else cross(user, what > 17)
      check(user)
    }
  }

  const deltas = events.map(({ delta }) => delta)
  const all = deltas.reduce<User['now']>((sum, delta) => merge(type, sum, delta), replica(type, 'zoe'))
  const ends = users.map(user => users.reduce((sum, peer) => merge(type, sum, peer.now), user.now) as Delta<AnyCrdt>)
  ends.push(
    deltas.reduceRight((sum, delta) => merge(type, sum, delta), replica(type, 'zoe')),
    wire(all),
  )
  for (const end of ends) {
    same(shown(wire(end)), shown(all), 'view')
    // Elements that lost their parent in a race keep their content on some replicas only.
    if (forgets !== 'tombstones') same(encode(type, end).join(), encode(type, all).join(), 'bytes')
  }
  same(shown(decode(type, encode(type, all, { history: false }))), shown(all), 'without history')
  if (type.cutting) same(shown({ ...all, state: reassembled(type, all.state) }), shown(all), 'parts')
  if (type.at && !forgets) for (const old of versions) same(shown(at(type, all, versionOf(old.seen))), shown(old), 'at')
  return [...deltas, all]
}

function reassembled(type: AnyCrdt, state: unknown): unknown {
  let [sum, place]: unknown[] = [type.bottom]
  do {
    const [part, next] = type.cutting!.next(state, place, 1 / 32)
    sum = type.join(sum, part, emptyContext(), emptyContext(), null)
    place = next
  } while (place !== undefined)
  return sum
}
