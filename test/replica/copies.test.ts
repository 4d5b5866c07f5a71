// A version that was copied by JSON or `structuredClone` works like the original, or is refused with the remedy.

import fc from 'fast-check'
import { createDraft, freeze } from 'immer'
import {
  type AnyCrdt,
  at,
  branch,
  change,
  changesSince,
  compact,
  cursorAt,
  type Delta,
  decode,
  deltaStream,
  diff,
  draft,
  encode,
  encodeNext,
  equal,
  InvariantError,
  indexOfCursor,
  type Json,
  lwwMap,
  lwwRegister,
  merge,
  openStruct,
  orMap,
  overhead,
  pnCounter,
  presence,
  presentSince,
  type Replica,
  reconcile,
  record,
  redo,
  replica,
  richText,
  struct,
  sync,
  text,
  textDelta,
  toJson,
  undo,
  undoHistory,
  versionOf,
  view,
  why,
  withInitial,
} from 'meldkit'
import { histories, interpret, plainOf } from 'meldkit/laws'
import { runMachine } from 'meldkit/quorum'
import { portableCodec } from 'meldkit/schema'
import { describe, expect, test } from 'vitest'
import { fixtures } from '../support/arbitraries'
import type { Fixture } from '../support/arbitraries/model'
import { textFixture } from '../support/arbitraries/text'
import { byDepth, slow } from '../support/depth'
import { hexOf, line, Tags, tagsOf } from './support'

type Copy = <Value extends object>(value: Value) => Value
type Any = Replica<AnyCrdt>

const json: Copy = value => JSON.parse(JSON.stringify(value))
const clone: Copy = value => structuredClone(value)
const remedy = /damaged copy.*encode and decode/

interface Scene {
  readonly type: AnyCrdt
  readonly mine: Any
  readonly other: Any
  readonly delta: Delta<AnyCrdt>
  readonly recipe: (edit: unknown) => void
}

/** Calls every verb with copies, and returns what the application can observe of each result. */
function observe({ type, mine, other, delta, recipe }: Scene, copy: Copy): Record<string, unknown> {
  const [a, b, d] = [copy(mine), copy(other), copy(delta)]
  const shown = (version: Delta<AnyCrdt>) => [hexOf(type, version), JSON.stringify(plainOf(view(type, version)))]
  // Shares nothing with `mine`, since lists match items by identity first.
  const wanted: unknown = view(type, decode(type, encode(type, other)))
  const changed = (pair: readonly Delta<AnyCrdt>[]) => pair.map(shown)
  const undone = () => {
    const [next] = change(type, a, recipe)
    const back = undo(type, copy(next), copy(record(type, undoHistory(type), a, copy(next))))
    return changed([back.replica, redo(type, copy(back.replica), copy(back.history)).replica])
  }
  const verbs: Record<string, () => unknown> = {
    'encode and view': () => changed([a, d]),
    'encode without history': () => encode(type, a, { history: false }),
    toJson: () => toJson(type, a),
    encodeNext: () => encodeNext(type, encodeNext(type, deltaStream(), a)[1], d)[0],
    change: () => changed(change(type, a, recipe)),
    merge: () => changed([merge(type, a, other), merge(type, other, a), merge(type, b, d), merge(type, d, b)]),
    diff: () => changed([diff(type, a, other), diff(type, mine, b)]),
    changesSince: () => shown(changesSince(type, a, b.seen).delta),
    replica: () => changed([...change(type, replica(type, 'new', a), recipe), replica(type, 'new', d)]),
    branch: () => changed(change(type, branch(type, a, 'new'), recipe)),
    compact: () => changed(compact(type, a, versionOf(a.seen))),
    at: () => plainOf(view(type, at(type, a, versionOf(a.seen)))),
    reconcile: () => changed(reconcile(type, a, wanted)),
    draft: () => view(type, mine) instanceof Uint8Array || changed(draft(type, a, () => wanted as never)),
    undo: undone,
    why: () => why(type, a),
    overhead: () => overhead(type, a),
    equal: () => [equal(type, a, mine), equal(type, a, b)],
  }
  return Object.fromEntries(Object.entries(verbs).map(([name, verb]) => [name, outcomeOf(verb)]))
}

/** If a function does not support a type, it must fail identically for a copy. */
function outcomeOf(verb: () => unknown): unknown {
  try {
    return verb()
  } catch (error) {
    if (error instanceof InvariantError) return error.message
    throw error
  }
}

function copiesWork(fixture: Fixture<AnyCrdt, unknown>, copy: Copy, numRuns: number): void {
  const { type } = fixture
  fc.assert(
    fc.property(histories(fixture.edits), fixture.edits, (history, op) => {
      const { newest, changes } = interpret(fixture, history, { freeze: false })
      const last = changes.findLast(({ delta }) => delta !== undefined)
      if (last?.delta === undefined) return
      const mine = newest[last.after.column]!.value
      const other = newest[(last.after.column + 1) % newest.length]!.value
      const scene = { type, mine, other, delta: last.delta, recipe: (edit: unknown) => fixture.apply(edit, op) }
      const copied = [mine, other, last.delta, change(type, mine, scene.recipe)]
      const losesBytes = copy === json && JSON.stringify(copied).includes('$bytes')
      const expected = observe(scene, value => value)
      for (const [verb, got] of Object.entries(observe(scene, copy))) {
        if (losesBytes && remedy.test(String(got))) continue
        // A delta with bytes drops out of the log, so the answer may be larger.
        if (losesBytes && verb === 'changesSince') continue
        expect({ [verb]: got }).toEqual({ [verb]: expected[verb] })
      }
    }),
    { numRuns },
  )
}

describe.each([
  ['JSON', json],
  ['structuredClone', clone],
] as const)('a copy by %s works with every verb', (_, copy) => {
  test.each(fixtures.map(fixture => [fixture.name, fixture] as const))('%s', slow, (_, fixture) => {
    copiesWork(fixture, copy, byDepth(2, 25, 300))
  })

  test('a map with an edited and a deleted row', () => {
    const type: AnyCrdt = orMap(lwwRegister<Json>(null), { onConflict: 'keep' })
    const [first] = reconcile(type, replica(type, 'a'), { x: 1, y: 2 })
    const [other] = reconcile(type, branch(type, first, 'b'), { x: 1, y: 3 })
    const [mine, delta] = reconcile(type, first, { x: [{ deep: true }] })
    const scene = { type, mine, other, delta, recipe: (rows: unknown) => (rows as { clear(): void }).clear() }
    expect(observe(scene, copy)).toEqual(observe(scene, value => value))
  })

  test('cursors and text steps', () => {
    const Note = text()
    const [one] = change(Note, replica(Note, 'ann'), note => note.insert(0, 'tea'))
    const [two] = change(Note, one, note => note.insert(1, 'h'))
    expect(textDelta(Note, copy(one), copy(two))).toEqual(textDelta(Note, one, two))
    expect(indexOfCursor(Note, copy(two), cursorAt(Note, copy(one), 2))).toBe(3)
  })

  test('a rich text can be edited', () => {
    const Body = richText({ bold: {} })
    let body = replica(Body, 'ann')
    for (const word of ['tea', 'green ', 'hot ']) [body] = change(Body, copy(body), edit => edit.insert(0, word))
    expect(view(Body, body).text).toBe('hot green tea')
  })

  test('initial content is written once', () => {
    const Doc = struct({ note: withInitial(text(), 'tea'), likes: pnCounter() })
    const [liked] = change(Doc, copy(replica(Doc, 'ann')), doc => doc.likes.increment())
    const [edited] = change(Doc, copy(liked), doc => doc.note.insert(3, 'pot'))
    expect(view(Doc, decode(Doc, encode(Doc, copy(edited))))).toEqual({ note: 'teapot', likes: 1 })
  })

  test('the sync machine starts from it', () => {
    const Note = text()
    const [note] = change(Note, replica(Note, 'ann'), edit => edit.insert(0, 'tea'))
    const { state } = runMachine(sync({ type: Note, delivery: 'causal' }), [
      { kind: 'start', replica: copy(note), members: ['ann'], epoch: 1, wallMs: 0, monotonicMs: 0, random: 7 },
    ])
    expect(Note.view((state as unknown as { replica: Any }).replica.state)).toBe('tea')
    expect((state as unknown as { replica: Any }).replica.state).toStrictEqual(decode(Note, encode(Note, note)).state)
  })

  test('it has one view, and is returned itself if nothing changes', () => {
    const version = copy(line(tags => tags.add('tea')).version)
    expect(view(Tags, version)).toBe(view(Tags, version))
    expect(merge(Tags, version, version)).toBe(version)
    expect(change(Tags, version, () => undefined)[0]).toBe(version)
  })
})

test('a copy that passes for an original breaks the law', slow, () => {
  const disguised: Copy = value => ({ ...clone(value), origin: (value as Any).origin })
  const Note = textFixture as unknown as Fixture<AnyCrdt, unknown>
  expect(() => copiesWork(Note, disguised, 200)).toThrow(/Property failed/)
})

test('a spread or frozen version is not a copy, so nothing is rebuilt', () => {
  const { version } = line(tags => tags.add('tea'))
  expect(view(Tags, { ...version })).toBe(view(Tags, version))
  expect(view(Tags, freeze({ ...version }, true))).toBe(view(Tags, version))
})

test('a version that was put together by hand, or saved as JSON without the marker, works', () => {
  const Blob = lwwRegister(new Uint8Array())
  const [, { origin: _, ...delta }] = change(Blob, replica(Blob, 'ann'), blob => blob.set(Uint8Array.of(7)))
  expect(view(Blob, delta)).toEqual(Uint8Array.of(7))
  const { origin: __, ...tags } = json(line(edit => edit.add('tea')).version)
  expect(tagsOf(change(Tags, tags, edit => edit.add('jam'))[0])).toEqual(['jam', 'tea'])
})

test('an Immer draft of a replica works', () => {
  const Doc = openStruct({ title: lwwRegister(''), done: lwwRegister(false) })
  const [doc] = change(Doc, replica(Doc, 'ann'), edit => edit.title.set('tea'))
  expect(hexOf(Doc, createDraft(doc) as typeof doc)).toBe(hexOf(Doc, doc))
})

describe('a copy that has lost data is refused', () => {
  const Files = lwwMap<{ content: Uint8Array } | { $bytes: string }>()
  const [files, saved] = change(Files, replica(Files, 'ann'), map => map.set('a', { content: Uint8Array.of(1, 255) }))

  test('bytes after JSON, but not after structuredClone', () => {
    expect(() => view(Files, json(files))).toThrow(remedy)
    expect(() => merge(Files, files, json(saved))).toThrow(InvariantError)
    expect(view(Files, clone(files)).get('a')).toEqual({ content: Uint8Array.of(1, 255) })
  })

  test.each([Uint8Array.of(1, 255), new Uint8Array()])('the bytes %s after structuredClone and then JSON', content => {
    const [one] = change(Files, replica(Files, 'ann'), map => map.set('a', { content }))
    expect(() => view(Files, json(clone(one)))).toThrow(remedy)
    expect(() => view(Files, clone(json(one)))).toThrow(remedy)
  })

  test('bytes in presentSince', () => {
    const Avatars = presence<Uint8Array>()
    const [ann] = change(Avatars, replica(Avatars, 'ann'), own => own.set(Uint8Array.of(1)), { now: 1000 })
    expect(() => presentSince(Avatars, json(ann), 0)).toThrow(remedy)
    expect([...presentSince(Avatars, clone(ann), 0).values()]).toEqual([Uint8Array.of(1)])
  })

  test('a record that looks like bytes after JSON, but not after structuredClone', () => {
    const [odd] = change(Files, files, map => map.set('a', { $bytes: 'AA' }))
    expect(() => view(Files, json(odd))).toThrow(remedy)
    expect(view(Files, clone(odd)).get('a')).toEqual({ $bytes: 'AA' })
  })

  test('bytes after JSON of a version that came from a structured clone', () => {
    const [next] = change(Files, clone(files), map => map.delete('b'))
    expect(() => view(Files, json(branch(Files, next, 'bob')))).toThrow(remedy)
  })

  test('bytes that are only in the log do not stop changesSince', () => {
    const [emptied] = change(Files, files, map => map.delete('a'))
    const bob = replica(Files, 'bob')
    const { delta } = changesSince(Files, json(emptied), bob.seen)
    expect(hexOf(Files, merge(Files, bob, delta))).toBe(hexOf(Files, emptied))
  })

  test('fields of another schema version', () => {
    const Old = struct({ title: lwwRegister('') })
    const New = struct({ title: lwwRegister(''), likes: pnCounter() })
    const [liked] = change(New, replica(New, 'ann'), note => note.likes.increment())
    const carrying = portableCodec(Old).decode(portableCodec(New).encode(liked))
    expect(() => portableCodec(Old).encode(json(carrying))).toThrow(remedy)
  })

  test('a state with a missing part', () => {
    const Note = text()
    expect(() => view(Note, { ...json(replica(Note, 'ann')), state: {} as never })).toThrow(remedy)
  })
})
