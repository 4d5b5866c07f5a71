// A writer that is saved and resumed between its changes behaves like one that kept running.

import { PGlite } from '@electric-sql/pglite'
import fc from 'fast-check'
import {
  type AnyCrdt,
  at,
  boundedCounter,
  change,
  compact,
  type Delta,
  decode,
  diff,
  emptyDelta,
  encode,
  fromJson,
  lwwRegister,
  merge,
  pnCounter,
  type Replica,
  replica,
  resume,
  struct,
  text,
  toJson,
  versionOf,
  versionVector,
  view,
  withInitial,
} from 'meldkit'
import { plainOf } from 'meldkit/laws'
import { portableCodec } from 'meldkit/schema'
import { describe, expect, test } from 'vitest'
import { Cart, editCart, table } from '../../examples/containers/locked-row'
import { fixtures } from '../support/arbitraries'
import { byDepth, slow } from '../support/depth'
import { hexOf, Likes, Tags, tagsOf } from './support'

type Copy = (type: AnyCrdt, version: Replica<AnyCrdt>) => Delta<AnyCrdt>

const viaBytes = <T extends AnyCrdt>(type: T, version: Delta<T>): Delta<T> => decode(type, encode(type, version))
const add = (from: Replica<typeof Tags>, tag: string) => change(Tags, from, tags => tags.add(tag))
const refusal = (message: RegExp) =>
  expect.objectContaining({ code: 'argument', message: expect.stringMatching(message) })

const copies: readonly Copy[] = [
  viaBytes,
  (_, version) => version,
  (_, version) => structuredClone(version),
  (type, version) => fromJson(type, JSON.parse(JSON.stringify(toJson(type, version)))),
  (type, version) => portableCodec(type).decode(portableCodec(type).encode(version)),
]

describe.each(fixtures)('$name', ({ type, edits, apply }) => {
  const edit = (from: Replica<AnyCrdt>, op: unknown) => change(type, from, mutators => apply(mutators, op))
  const runs = { numRuns: byDepth(10, 50, 200) }

  test('a resumed writer makes the same changes as one that kept running', () => {
    const step = fc.record({ op: edits, isPeer: fc.boolean(), copy: fc.constantFrom(...copies) })
    fc.assert(
      fc.property(fc.array(step, { maxLength: 10 }), steps => {
        let [running, resumed, peer] = [replica(type, 'eu'), replica(type, 'eu'), replica(type, 'us')]
        for (const { op, isPeer, copy } of steps) {
          resumed = resume(type, 'eu', copy(type, resumed))
          if (isPeer) {
            peer = edit(merge(type, peer, running), op)[0]
            running = merge(type, running, peer)
            resumed = merge(type, resumed, peer)
          } else {
            running = edit(running, op)[0]
            resumed = edit(resumed, op)[0]
          }
          expect(hexOf(type, resumed)).toBe(hexOf(type, running))
        }
      }),
      runs,
    )
  })

  test('a peer follows a writer that compacts and is saved without history', () => {
    fc.assert(
      fc.property(fc.array(fc.tuple(edits, fc.boolean()), { maxLength: 10 }), steps => {
        let [writer, peer] = [replica(type, 'eu'), replica(type, 'us')]
        for (const [op, compacts] of steps) {
          const loaded = resume(type, 'eu', decode(type, encode(type, writer, { history: false })))
          const [next, delta] = compacts ? compact(type, loaded, versionOf(loaded.seen)) : edit(loaded, op)
          writer = next
          peer = merge(type, peer, viaBytes(type, delta))
          expect(plainOf(view(type, peer))).toEqual(plainOf(view(type, writer)))
        }
      }),
      runs,
    )
  })
})

test('saved rights can be spent', () => {
  const Stock = boundedCounter()
  const [stocked] = change(Stock, replica(Stock, 'eu'), stock => stock.increment(100))
  const [sold] = change(Stock, resume(Stock, 'eu', viaBytes(Stock, stocked)), stock => stock.decrement(1))
  expect(view(Stock, sold)).toEqual({ value: 99, rights: { eu: 99 } })
})

test('initial content appears once, whichever request first edits a field', () => {
  const Note = struct({ title: withInitial(text(), 'Tea'), body: withInitial(text(), 'Hot') })
  const again = (from: Delta<typeof Note>) => resume(Note, 'eu', viaBytes(Note, from))
  const [one] = change(Note, again(replica(Note, 'eu')), note => note.title.insert(3, '!'))
  const [two] = change(Note, again(one), note => note.body.insert(3, '?'))
  const [peer] = change(Note, replica(Note, 'us'), note => note.body.insert(0, '> '))
  expect(view(Note, merge(Note, again(two), peer))).toEqual({ title: 'Tea!', body: '> Hot?' })
})

test('releases with different fields take turns as one writer', () => {
  const [Old, New] = [struct({ title: lwwRegister('') }), struct({ title: lwwRegister(''), likes: pnCounter() })]
  const [older, newer] = [portableCodec(Old), portableCodec(New)]
  const [one] = change(New, replica(New, 'eu'), note => note.likes.increment())
  const [two] = change(Old, resume(Old, 'eu', older.decode(newer.encode(one))), note => note.title.set('tea'))
  const [three] = change(New, resume(New, 'eu', newer.decode(older.encode(two))), note => note.likes.increment())
  expect(view(New, merge(New, one, three))).toEqual({ title: 'tea', likes: 2 })
  expect(three.seen.ids).toEqual(['eu'])
})

describe('the saved data', () => {
  const [one, first] = add(replica(Tags, 'eu'), 'a')
  const [two, second] = add(one, 'b')
  const [three, third] = add(two, 'c')
  const other = replica(Tags, 'us')
  const lacking = refusal(/lacks changes of eu/)

  test('must not be the delta of a change, of any writer', () => {
    for (const delta of [first, second, merge(Tags, first, second), add(other, 'd')[1]])
      for (const saved of [delta, viaBytes(Tags, delta), structuredClone(delta)])
        expect(() => resume(Tags, 'eu', saved)).toThrow(refusal(/the delta of a change/))
  })

  test('must have no gap in the changes of the writer', () => {
    const gap = merge(Tags, merge(Tags, other, first), third)
    for (const saved of [gap, viaBytes(Tags, gap), merge(Tags, other, second), diff(Tags, three, one)])
      expect(() => resume(Tags, 'eu', saved)).toThrow(lacking)
    expect(tagsOf(resume(Tags, 'eu', merge(Tags, gap, second)))).toEqual(['a', 'b', 'c'])
  })

  test('must not remove a write of the writer that it lacks', () => {
    const [, removal] = change(Tags, merge(Tags, other, two), tags => tags.remove('b'))
    for (const base of [one, replica(Tags, 'eu')])
      expect(() => resume(Tags, 'eu', viaBytes(Tags, merge(Tags, base, removal)))).toThrow(lacking)
  })

  test('must not end inside a change', () => {
    const Note = text()
    const [note] = change(Note, replica(Note, 'eu'), edit => edit.insert(0, 'tea'))
    expect(() => resume(Note, 'eu', at(Note, note, versionVector({ eu: 2 })))).toThrow(lacking)
  })

  test('may have gaps in other writers, and no change of the writer', () => {
    const [next] = add(resume(Tags, 'us', viaBytes(Tags, merge(Tags, other, third))), 'd')
    expect(tagsOf(merge(Tags, next, three))).toEqual(['a', 'b', 'c', 'd'])
    expect(resume(Tags, 'eu', emptyDelta(Tags))).toEqual(replica(Tags, 'eu'))
  })

  test('must be decoded', () => {
    for (const saved of [undefined, null, encode(Tags, one), toJson(Tags, one), 'text'])
      expect(() => resume(Tags, 'eu', saved as never)).toThrow(refusal(/expected a saved replica/))
  })
})

test('an invalid id is refused', () => {
  expect(() => resume(Likes, 'a@b', replica(Likes, 'eu'))).toThrow(expect.objectContaining({ code: 'replica-id' }))
})

test('replica points to resume for an id that has written', () => {
  expect(() => replica(Tags, 'eu', add(replica(Tags, 'eu'), 'a')[0])).toThrow(/incarnation.*resume/)
})

test('a locked row keeps one writer, and gets another after it was deleted', slow, async () => {
  const sql = new PGlite()
  await sql.query(table)
  let peer = replica(Cart, 'peer')
  const buy = async (product: string) => {
    peer = merge(Cart, peer, await editCart(sql, 'ann', cart => cart.at(product).increment()))
  }
  for (let request = 0; request < 200; request++) await buy(`product ${request % 4}`)
  await expect(editCart(sql, 'ann', cart => cart.at('tea').increment(-1))).rejects.toThrow()
  const { rows } = await sql.query<{ state: Uint8Array }>('select state from carts')
  expect(rows[0]?.state.length).toBeLessThan(300)
  expect(hexOf(Cart, decode(Cart, rows[0]?.state as Uint8Array))).toBe(hexOf(Cart, peer))

  await sql.query('delete from carts')
  await buy('product 0')
  expect(view(Cart, peer).get('product 0')).toBe(51)
  expect(peer.seen.ids).toHaveLength(2)
  await sql.close()
})
