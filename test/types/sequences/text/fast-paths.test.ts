// The fast paths of a text must not be observable: a text without them has the same bytes.
// @module-tag long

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
import { counterMax } from '../../../../src/clocks/dot'
import { stampMax } from '../../../../src/clocks/hlc'
import { packMin } from '../../../../src/codec/byte-format'
import { textContent } from '../../../../src/types/sequences/content'
import { sequenceParts } from '../../../../src/types/sequences/sequence-parts'
import { eachSpan } from '../../../../src/types/sequences/span-tree'
import { makeState } from '../../../../src/types/sequences/state'
import { readEdit, writeEditBytes } from '../../../../src/types/sequences/text/edit-bytes'
import { type EditDelta, editDelta, isEdit } from '../../../../src/types/sequences/text/edit-delta'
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

describe('the bytes of one edit', () => {
  /** Writer 1 has typed three characters, and writer 2 has appended `own`. */
  function streams(own: string) {
    const [first, one] = change(Fast, replica(Fast, 'a'), edit => edit.insert(0, 'tea'))
    const [second, two] = change(Fast, replica(Fast, 'b', first), edit => edit.insert(3, own))
    let [out, into] = [deltaStream(), deltaStream()]
    for (const delta of [one, two]) {
      const [bytes, next] = encodeNext(Fast, out, delta)
      ;[out, into] = [next, decodeNext(Fast, into, bytes)[1]]
    }
    return { second, out, into }
  }
  const backspaces = (count: number, gap: number) => (edit: TextEdit) => {
    for (let i = 0; i < count; i++) edit.delete(100 - gap * i)
  }

  test.each<[string, (edit: TextEdit) => void, writesFast: boolean, readsFast: boolean]>([
    ['typing on', edit => edit.insert(303, '\x7f'), true, true],
    ['typing before the last character', edit => edit.insert(302, 'x'), true, true],
    ['typing 64 characters back', edit => edit.insert(240, 'x'), true, true],
    ['typing far back', edit => edit.insert(5, 'a longer phrase'), true, true],
    ['typing the first character above ASCII', edit => edit.insert(303, '\x80'), false, true],
    ['typing in the text of another writer', edit => edit.insert(1, 'x'), false, true],
    ['the longest text that is never packed', edit => edit.insert(303, '.'.repeat(packMin - 1)), true, true],
    ['a text that may be packed', edit => edit.insert(303, '.'.repeat(packMin)), false, true],
    ['a deletion', edit => edit.delete(5, 200), true, true],
    ['three separate deletions', backspaces(3, 7), false, true],
    ['so many deletions that they may be packed', backspaces(packMin / 3, 2), false, false],
    ['a replacement', edit => edit.replace(200, 3, 'xy'), true, true],
    ['deleting the text of another writer', edit => edit.delete(0, 2), false, true],
  ])('are those of the general code for %s', (_, recipe, writesFast, readsFast) => {
    const { second, out, into } = streams(padding)
    const [, delta] = change(Fast, second, recipe)
    const [bytes] = encodeNext(Plain, out, delta)
    const end = { counter: delta.seen.values[0]!.at(-1)!, stamp: delta.stamp }
    const before = { counter: padding.length, stamp: second.stamp }
    const written = isEdit(delta.state) ? writeEditBytes(2, before, end, delta.state as EditDelta) : undefined
    expect(written).toEqual(writesFast ? bytes : undefined)
    const { Counting, fastReads } = counting()
    expect([outcome(Counting, into, bytes), fastReads()]).toEqual([outcome(Plain, into, bytes), Number(readsFast)])
  })

  test('list each range if one deletion covers several', () => {
    const { second, out } = streams('cups')
    const [third, typed] = change(Fast, second, edit => edit.insert(5, 'xy'))
    const [, delta] = change(Fast, third, edit => edit.delete(3, 6))
    const [, next] = encodeNext(Fast, out, typed)
    expect(encodeNext(Fast, next, delta)[0]).toEqual(encodeNext(Plain, next, delta)[0])
  })

  // Messages of writer 2, whose next dot is 5. `write.ts` describes the format. Distances are zigzag numbers.
  const typing = (parent: number[], text = [1, 2, 120]) => [2, 1, 1, 8, 1, 8, ...parent, ...text]
  const deleting = (count: number, others: number[], ...columns: number[]) => [
    2,
    count,
    1,
    4,
    1,
    2,
    ...others,
    2 * columns.length,
    ...columns,
  ]
  const varied = Array.from({ length: packMin }, (_, i) => 33 + (i % 94))
  const varint = (n: number): number[] => (n < 128 ? [n] : [128 + (n % 128), ...varint(n >> 7)])
  const long = (...head: number[]) =>
    [2, packMin, 1, 8, 1, 8, 0, packMin, 2 * packMin, ...head, ...varied].flatMap(varint)

  test.each<[string, number[], isFast: boolean]>([
    ['a parent that is the first own character', typing([3, 2, 8]), true],
    ['a parent before the first character', typing([3, 2, 10]), false],
    ['the previous character as parent, in the long form', typing([3, 2, 2]), false],
    ['a parent of another writer with the previous counter', typing([3, 1, 2]), true],
    ['a parent of another writer with the same counter', typing([3, 1, 0]), true],
    ['a character that is its own parent', typing([2, 2, 0]), false],
    ['a parent of an unknown writer', typing([2, 3, 2]), false],
    ['an unknown kind of parent', typing([4, 1, 4]), false],
    ['an empty text', [2, 0, 1, 8, 1, 8, 0, 0, 0], false],
    ['invalid UTF-8', typing([0], [1, 2, 128]), false],
    ['a text of another length', typing([0], [1, 4, 120, 120]), false],
    ['a number that is not in its shortest form', typing([128, 0]), false],
    ['a number of more than 32 bits', typing([128, 128, 128, 128, 16]), false],
    ['a long text that packing did not shorten', long(packMin + 1, 0), true],
    ['a long text with a wrong packed size', long(packMin, 0), false],
    ['a long text with another packing', long(packMin + 1, 1), false],
    ['a deletion of all own characters', deleting(1, [0], 4, 9, 7), true],
    ['a deletion that includes its own dot', deleting(1, [0], 4, 12, 7), false],
    ['a deletion before the first character', deleting(1, [0], 4, 0, 9), false],
    ['a deletion with a partial column', deleting(1, [0], 4, 0, 7, 0), false],
    ['an empty list of deletions', [2, 1, 1, 12, 1, 2, 0, 0, 1, 8, 0, 1, 2, 120], false],
    ['two separate deletions', deleting(2, [0], 4, 0, 0, 0, 7, 4), true],
    ['two deletions that should be one entry', deleting(2, [0], 4, 0, 0, 0, 7, 2), false],
    ['a deleted character and the adjacent range', deleting(2, [0], 4, 0, 0, 3, 7, 2), true],
    ['two deletions of the text of another writer', deleting(2, [1, 1], 4, 0, 0, 0, 2, 4, 1, 1), true],
    ['a deletion of later characters of another writer', deleting(1, [1, 1], 4, 0, 18, 1), true],
    ['another writer that no deletion uses', deleting(1, [1, 1], 4, 0, 7, 0), false],
    ['the author listed as another writer', deleting(1, [1, 2], 4, 0, 2, 1), false],
    ['a missing list of other writers', deleting(1, [2], 4, 0, 7), false],
    ['a deletion with a third writer', deleting(1, [1, 1], 4, 0, 2, 2), false],
  ])('are read as by the general code with %s', (_, numbers, isFast) => {
    const [{ into }, bytes] = [streams('cups'), Uint8Array.from(numbers)]
    const { Counting, fastReads } = counting()
    expect([outcome(Counting, into, bytes), fastReads()]).toEqual([outcome(Plain, into, bytes), Number(isFast)])
  })

  test('may reach the last dot and the last timestamp, but not pass them', () => {
    const { ids } = streams('cups').into
    const read = (counter: number, stamp: number) =>
      readEdit(editDelta, Uint8Array.from(typing([0])), ids, ids[1]!, { counter, stamp })
    expect(read(counterMax - 1, stampMax - 1)).toMatchObject({ counter: counterMax, stamp: stampMax })
    expect([read(counterMax, 1), read(1, stampMax)]).toEqual([undefined, undefined])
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
