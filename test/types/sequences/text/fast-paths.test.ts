// The fast paths of a text must not be observable: a text without them has the same bytes.

import {
  type AnyCrdt,
  change,
  changesSince,
  compact,
  type Delta,
  decode,
  decodeNext,
  deltaStream,
  diff,
  encode,
  encodeNext,
  merge,
  type Replica,
  record,
  replica,
  type Text,
  type TextEdit,
  text,
  undo,
  undoHistory,
  view,
} from 'meldkit'
import { describe, expect, test } from 'vitest'
import { versionOf } from '../../../../src/clocks/causal-context'
import { textContent } from '../../../../src/types/sequences/content'
import { sequenceParts } from '../../../../src/types/sequences/sequence-parts'
import { eachSpan } from '../../../../src/types/sequences/span-tree'
import { makeState } from '../../../../src/types/sequences/state'
import { editDelta, isEdit } from '../../../../src/types/sequences/text/edit-delta'
import { isTail } from '../../../../src/types/sequences/text/tail'
import type { TextState } from '../../../../src/types/sequences/text/text'
import { deepFreeze } from '../../../clocks/history'
import { type Dice, diceFrom } from '../../../lab/check/support/dice'
import { byDepth, slow } from '../../../support/depth'

const Fast = text()

const ordinary = (state: TextState): TextState =>
  state === Fast.bottom ? state : makeState(state.root, state.writerLogs, state.pending, state.floor, state.revivals)

/**
 * Uses the general join, writer and reader, never continues a tail, and finds a peer's missing changes from a past
 * state.
 */
const Plain: Text = {
  ...Fast,
  ...(sequenceParts(textContent) as Text),
  selects: false,
  edit: scope =>
    Fast.edit({
      ...scope,
      emit: (delta, next) => scope.emit(ordinary(delta), next && ordinary(next)),
      owner: () => null,
    }),
  view(state) {
    let shown = ''
    eachSpan(state.root, span => {
      if (span.isLive) shown += span.content
    })
    return shown
  },
}

const typed = ['a', 'b', 'c', 'd', 'e', 'f', 'word', 'é', '😀', 'x'.repeat(70)]

const padding = '.'.repeat(300)

/** Only a long text of several spans gets a tail. */
const pad = (edit: TextEdit, index: number): void => {
  edit.insert(index, padding.slice(100))
  edit.insert(index, padding.slice(200))
}

/** Returns a writer who mostly goes on at the cursor, from the index `start` on. */
function typist(roll: Dice, start: number): (length: number) => (edit: TextEdit) => void {
  let [cursor, habit] = [0, 0]
  return length => {
    if (roll(5) === 0) habit = roll(8)
    if (roll(8) === 0 || cursor > length) cursor = roll(length + 1)
    const [at, inserted] = [start + cursor, typed[roll(typed.length)]!]
    const count = Math.min(length - cursor, 1 + roll(roll(6) === 0 ? 90 : 6))
    if (habit === 0 && cursor > 0) {
      cursor--
      return edit => edit.delete(at - 1)
    }
    if (habit === 1 && count > 0) return edit => edit.delete(at)
    if (habit === 2) return edit => edit.delete(at, count)
    cursor += inserted.length
    if (habit === 3) return edit => edit.replace(at, count, inserted)
    if (habit !== 4) return edit => edit.insert(at, inserted)
    return edit => {
      edit.delete(at, count)
      edit.insert(Math.min(at, edit.length), inserted)
      if (count % 2 === 0) edit.insert(Math.min(at + inserted.length, edit.length), '!')
    }
  }
}

/** Runs a random history of three writers. Returns all observable results, and how often fast paths were taken. */
function history(type: Text, seed: number) {
  const roll = diceFrom(seed)
  // The writers work before the padding, behind it, or without it.
  const isPadded = seed % 5 > 0
  const [first] = change(type, replica(type, 'first'), edit => void (isPadded && pad(edit, 0)))
  const writers = ['a', 'b', 'c'].map(id => ({
    now: replica(type, id, first),
    next: typist(roll, isPadded && seed % 2 === 0 ? padding.length : 0),
    inbox: [] as Delta<Text>[],
  }))
  const observed: string[] = []
  const sent: Delta<Text>[] = []
  const counts = { typed: 0, deleted: 0, received: 0 }
  const isCalm = seed % 3 > 0
  let one = writers[0]!
  for (let step = 0; step < 150; step++) {
    if (roll(10) === 0) one = writers[roll(3)]!
    const before = one.now
    // Reading the value would fold the tail.
    let length = 0
    change(type, before, edit => {
      length = Math.max(0, edit.length - (isPadded ? padding.length : 0))
    })
    const made = [change(type, before, one.next(length))]
    const after = made[0]![0]
    const event = roll(isCalm ? 400 : 40)
    if (event === 0) {
      const undone = undo(type, after, record(type, undoHistory(type), before, after))
      made.push([undone.replica, undone.delta])
    } else if (event === 1) made.push(compact(type, after, versionOf(after.seen)))
    one.now = made.at(-1)![0]
    const { state } = one.now
    if (isTail(state) && state.typed !== '') counts.typed++
    if (isTail(state) && (state.deleted?.dots ?? 0) > 1) counts.deleted++
    for (const [, delta] of made) {
      observed.push(encode(type, delta).join())
      if (delta.seen.ids.length > 0) sent.push(delta)
      for (const other of writers)
        if (other !== one) other.inbox.push(roll(2) ? delta : decode(type, encode(type, delta)))
    }
    for (const other of writers) {
      while (other.inbox.length > 0 && roll(isCalm ? 12 : 2) > 0) {
        const [delta] = other.inbox.splice(roll(isCalm ? 40 : 4) === 0 ? roll(other.inbox.length) : 0, 1)
        other.now = merge(type, other.now, delta!)
        if (isTail(other.now.state)) counts.received++
      }
      const look = roll(40)
      if (look < 3) observed.push(view(type, other.now))
      if (look === 3) observed.push(encode(type, other.now).join())
      if (look === 4) other.now = deepFreeze({ ...other.now })
      if (look === 5) other.now = structuredClone(other.now)
      if (look === 6) observed.push(encode(type, diff(type, one.now, other.now)).join())
      if (look === 7 || look === 8)
        observed.push(encode(type, changesSince(type, one.now, other.now.seen).delta).join())
    }
  }
  for (const { now, inbox } of writers) {
    const last = inbox.reduce<Replica<Text>>((all, delta) => merge(type, all, delta), now)
    observed.push(view(type, last), encode(type, last).join())
  }
  return { observed, sent, counts }
}

/** Returns a text that counts how often its fast reader succeeds. */
function counting() {
  let made = 0
  const counted: typeof editDelta = (...parts) => {
    made++
    return editDelta(...parts)
  }
  const Counting: Text = { ...Fast, read: Object.assign(Fast.read.bind(null), { editDelta: counted }) }
  return { Counting, fastReads: () => made }
}

/** Returns the decoded message or the error, as a string. */
const outcome = (type: AnyCrdt, ...rest: [ReturnType<typeof deltaStream>, Uint8Array]): unknown => {
  try {
    const [delta, { ids, marks }] = decodeNext(type, ...rest, { stampMax: 160 })
    return JSON.stringify([encode(Plain, delta as Delta<Text>).join(), delta.ahead, ids, marks])
  } catch (error) {
    return String(error)
  }
}

describe('the fast paths of a text', () => {
  const seeds = Array.from({ length: byDepth(24, 200, 5_000) }, (_, i) => i + 1)

  test('give the same deltas, versions and values as the general code', slow, () => {
    const all = { typed: 0, deleted: 0, received: 0 }
    for (const seed of seeds) {
      const { observed, counts } = history(Fast, seed)
      expect(observed, `seed ${seed}`).toEqual(history(Plain, seed).observed)
      for (const name of ['typed', 'deleted', 'received'] as const) all[name] += counts[name]
    }
    expect(Math.min(...Object.values(all))).toBeGreaterThan(seeds.length)
  })

  test('match the general code in one history with concurrent edits', slow, () => {
    expect(history(Fast, 3).observed).toEqual(history(Plain, 3).observed)
  })

  test.each<[string, (edit: TextEdit) => void]>([
    ['typing on', edit => edit.insert(7, 'x')],
    ['typing inside a word', edit => edit.insert(5, 'xy')],
    ['typing in the text of another writer', edit => edit.insert(1, 'é')],
    ['a deletion', edit => edit.delete(4)],
    ['a replacement', edit => edit.replace(5, 2, 'x')],
    ['a deletion of the text of two writers', edit => edit.delete(1, 4)],
  ])('read %s, and agree with the general code if a byte is off by one or missing', (_, recipe) => {
    const [first, one] = change(Fast, replica(Fast, 'a'), edit => edit.insert(0, 'tea'))
    const [second, two] = change(Fast, replica(Fast, 'b', first), edit => edit.insert(3, 'cups'))
    let [out, into] = [deltaStream(), deltaStream()]
    for (const delta of [one, two]) {
      const [bytes, next] = encodeNext(Fast, out, delta)
      ;[out, into] = [next, decodeNext(Fast, into, bytes)[1]]
    }
    const [, delta] = change(Fast, second, recipe)
    const [bytes] = encodeNext(Fast, out, delta)
    expect(bytes).toEqual(encodeNext(Plain, out, delta)[0])
    const { Counting, fastReads } = counting()
    expect([outcome(Counting, into, bytes), fastReads()]).toEqual([outcome(Plain, into, bytes), 1])
    const damaged = [...bytes].flatMap((byte, at) => [
      bytes.with(at, byte + 1),
      bytes.with(at, byte - 1),
      bytes.slice(0, at),
    ])
    for (const message of [...damaged, Uint8Array.of(...bytes, 0)])
      expect(outcome(Fast, into, message), `${message}`).toBe(outcome(Plain, into, message))
  })

  test('the comparison catches a join that leaves out the deletions of a replacement', () => {
    const kept = (b: TextState) => (isEdit(b) && b.piece ? editDelta(b.writer, [], b.piece) : b)
    const Mutant: Text = { ...Fast, join: (a, b, ...rest) => Fast.join(a, kept(b), ...rest) }
    expect(history(Mutant, 1).observed).not.toEqual(history(Plain, 1).observed)
  })

  test('write the messages of a stream, and read damaged ones, as the general code does', slow, () => {
    const { Counting, fastReads } = counting()
    let tried = 0
    for (const seed of seeds.slice(0, seeds.length / 4)) {
      const roll = diceFrom(seed)
      let [out, into] = [deltaStream(), deltaStream()]
      for (const delta of history(Fast, seed).sent) {
        const [bytes, next] = encodeNext(Fast, out, delta)
        expect(bytes.join()).toBe(encodeNext(Plain, out, delta)[0].join())
        for (let i = 0; i < 12; i++, tried++) {
          const damaged = [...bytes]
          for (let faults = i === 0 ? 0 : 1 + roll(2); faults > 0; faults--) {
            const at = roll(damaged.length)
            const byte = [roll(4), roll(256), damaged[at]! + 1, damaged[at]! - 1, damaged[at]! + 3][roll(5)]!
            damaged.splice(at, roll(6) === 0 ? 0 : 1, ...(roll(6) === 0 ? [] : [byte]))
          }
          const message = Uint8Array.from(damaged)
          const [fast, plain] = [outcome(Counting, into, message), outcome(Plain, into, message)]
          if (fast !== plain) expect(fast, `seed ${seed}: ${message}`).toBe(plain)
        }
        out = next
        into = decodeNext(Fast, into, bytes)[1]
      }
    }
    expect(fastReads()).toBeGreaterThan(tried / 12)
  })

  test('a delta and a version with a tail can be copied by JSON', () => {
    let [now, delta] = change(Fast, replica(Fast, 'a'), edit => {
      edit.insert(0, 'green')
      pad(edit, 5)
    })
    const reader = merge(Fast, replica(Fast, 'b'), delta)
    ;[now, delta] = change(Fast, now, edit => edit.insert(5, ' tea'))
    expect([isTail(now.state), isEdit(delta.state)]).toEqual([true, true])
    expect(view(Fast, JSON.parse(JSON.stringify(now)))).toBe(`green tea${padding}`)
    expect(view(Fast, merge(Fast, reader, JSON.parse(JSON.stringify(delta))))).toBe(`green tea${padding}`)
  })
})

test('versions that share the path of one tail can be read in any order', () => {
  const Note = text()
  const versions = [change(Note, replica(Note, 'ann'), note => void [pad(note, 0), note.insert(0, 'green tea')])[0]]
  const edit = (recipe: (note: TextEdit) => void) => versions.push(change(Note, versions.at(-1)!, recipe)[0])
  for (const [at, letter] of [...'ish'].entries()) edit(note => note.insert(5 + at, letter))
  for (const at of [3, 2, 1]) edit(note => note.delete(at))
  expect(versions.every(({ state }) => isTail(state))).toBe(true)
  const values = ['green tea', 'greeni tea', 'greenis tea', 'greenish tea', 'grenish tea', 'grnish tea', 'gnish tea']
  for (const at of [5, 2, 6, 1, 4, 3, 0]) expect(view(Note, versions[at]!)).toBe(values[at] + padding)
})

test.each([
  ['is short', false, (note: TextEdit) => [note.insert(0, 'tea'), note.insert(0, 'green ')]],
  ['has one span', false, (note: TextEdit) => note.insert(0, padding)],
  ['was read', true, (note: TextEdit) => pad(note, 0)],
])('an edit of a text that %s leaves no tail, which would keep the old tree alive', (_, reads, fill) => {
  const [before] = change(Fast, replica(Fast, 'ann'), note => void fill(note))
  if (reads) view(Fast, before)
  expect(isTail(change(Fast, before, note => note.insert(note.length, '!'))[0].state)).toBe(false)
})
