// Long texts and lists are split into parts. Joining those in any order restores the same bytes.

import {
  type AnyCrdt,
  change,
  type Delta,
  decode,
  encode,
  list,
  merge,
  reconcile,
  replica,
  richText,
  text,
} from 'meldkit'
import { expect, test } from 'vitest'
import { emptyContext } from '../../../src/clocks/causal-context'
import { decodeState, encodeState } from '../../../src/protocol/sync/fragments/fragment'
import { makeDelta } from '../../../src/replica/replica'
import { history, typeOf } from '../../codec/golden'
import { byDepth, slow } from '../../support/depth'
import { pair } from '../users'

/** The parts of a state, each of `most` entries, as their bytes. */
function partsOf(type: AnyCrdt, state: unknown, most: number): Uint8Array[] {
  const parts: Uint8Array[] = []
  let at: unknown
  do {
    const [part, next] = type.cutting?.next(state, at, most) ?? []
    parts.push(encodeState(type, part))
    at = next
  } while (at !== undefined)
  return parts
}

function together(
  type: AnyCrdt,
  { names, seen, ahead, chains, stamp }: Delta<AnyCrdt>,
  parts: Uint8Array[],
): Delta<AnyCrdt> {
  const state = parts.reduce(
    (all, part) => type.join(all, decodeState(type, part, seen).state, emptyContext(), emptyContext(), null) as unknown,
    type.bottom as unknown,
  )
  return makeDelta<AnyCrdt>(names, seen, ahead, chains, stamp, state)
}

test.each(['text', 'list'])('%s: the parts of any version make the version, in any order', slow, name => {
  const type = typeOf(name)
  for (let seed = 1; seed <= byDepth(4, 4, 500); seed++)
    for (const version of history(name, 900 + seed, 30).slice(0, 3) as readonly Delta<AnyCrdt>[])
      for (const most of [0, 1 / 16, 3]) {
        const parts = partsOf(type, version.state, most)
        const bytes = encode(type, version)
        expect(encode(type, together(type, version, parts))).toEqual(bytes)
        expect(encode(type, together(type, version, parts.reverse()))).toEqual(bytes)
      }
})

test('a part of a list has at most the requested number of elements', () => {
  const type = list<number>()
  const [{ state, seen }] = reconcile(type, replica(type, 'a'), [1, 2, 3, 4, 5])
  const sizes = partsOf(type, state, 2).map(part => type.cutting!.size(decodeState(type, part, seen).state))
  expect(sizes).toEqual([2, 2, 1])
})

test.each([
  [63, true],
  [64, false],
])('%i characters of one writer count as tangled: %s', (length, isTangled) => {
  const type = richText()
  const [{ state }] = reconcile(type, replica(type, 'a'), [{ text: 'x'.repeat(length), marks: { bold: true } }])
  expect(type.cutting!.isTangled(state)).toBe(isTangled)
  // A mark weighs as much as 64 characters.
  expect(type.cutting!.size(state)).toBe(1 + length / 64)
})

test.each<[AnyCrdt, (letters: string) => unknown, unit: number]>([
  [text(), letters => letters, 1 / 64],
  [list(), letters => [...letters], 1],
])(
  'a $tag with deleted, restored and pending elements is split into small parts that make it again',
  (type, of, unit) => {
    const [ann, bob] = pair(type, of('abcdefg'))
    ann.set(of('abg')).undo().set(of('acdefgXYZ')).set(of('adfgXYZ'))
    const [, late] = reconcile(type, bob.set(of('abcdefg1')).now, of('abcdefg123456'))
    for (const user of [ann, bob]) user.set(of('')).undo()
    const bare = decode(type, encode(type, ann.now, { history: false }))
    const waiting = merge(type, ann.now, late)
    for (const version of [waiting, bare, bob.set(of('ag')).now, ann.set(of('aZ')).compact().now])
      for (const most of [1, 3]) {
        const parts = partsOf(type, version.state, most * unit)
        const sizes = parts.map(part => type.cutting!.size(decodeState(type, part, version.seen).state) / unit)
        expect(Math.max(...sizes)).toBeLessThanOrEqual(most)
        expect(encode(type, together(type, version, parts.reverse()))).toEqual(encode(type, version))
      }
  },
)

test('pending elements count towards the size, and are split too', () => {
  const type = list<number>()
  const [first] = change(type, replica(type, 'a'), edit => edit.push(0))
  const [{ seen }, { state }] = change(type, first, edit => edit.push(1, 2, 3, 4, 5))
  const sizes = partsOf(type, state, 2).map(part => type.cutting!.size(decodeState(type, part, seen).state))
  expect([type.cutting!.size(state), sizes]).toEqual([5, [2, 2, 1]])
})

test.each([0, 3, 4])('a rich text with %i marks is split into its text and groups of marks', count => {
  const type = richText()
  const [version] = change(type, replica(type, 'a'), note => {
    note.insert(0, 'abcd')
    for (let i = 0; i < count; i++) note.mark(i, i + 1, 'link', i)
  })
  const parts = partsOf(type, version.state, 2)
  expect(parts).toHaveLength(1 + Math.ceil(count / 2))
  expect(encode(type, together(type, version, parts))).toEqual(encode(type, version))
})
