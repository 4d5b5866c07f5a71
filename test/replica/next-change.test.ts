// The compact encodings of a writer's next change, `encodeNext` and `briefOf`, round-trip and handle damage safely.
// @module-tag slow

import {
  change,
  DecodeError,
  type Delta,
  decodeNext,
  deltaStream,
  encode,
  encodeNext,
  merge,
  orMap,
  pnCounter,
  replica,
  replicaId,
  struct,
  text,
} from 'meldkit'
import { expect, test } from 'vitest'
import { briefOf, deltaOfBrief } from '../../src/protocol/sync/core/brief'
import { byDepth } from '../support/depth'

const Note = struct({ body: text(), votes: orMap(pnCounter()) })

/** Changes of two writers that sync occasionally. Some are merged into one delta. */
function history(seed: number): readonly Delta<typeof Note>[] {
  let drawn = seed * 7919 + 13
  const draw = (below: number): number => {
    drawn = (drawn * 48_271) % 2_147_483_647
    return drawn % below
  }
  const writers = [replica(Note, replicaId('ann', seed)), replica(Note, replicaId('bob', seed))]
  const all: Delta<typeof Note>[] = []
  for (let i = 0; i < 12; i++) {
    const at = draw(2)
    let joined: Delta<typeof Note> | undefined
    for (let count = draw(4) === 0 ? 3 : 1; count > 0; count--) {
      const [next, delta] = change(Note, writers[at]!, edit => {
        if (draw(3) === 0) edit.votes.at(`k${draw(3)}`).increment()
        else if (draw(4) === 0 && edit.body.length > 2) edit.body.delete(draw(edit.body.length - 1), 1)
        else edit.body.insert(draw(edit.body.length + 1), 'abc'.slice(draw(3)))
      })
      writers[at] = next
      joined = joined === undefined ? delta : merge(Note, joined, delta)
    }
    all.push(joined!)
    writers[1 - at] = merge(Note, writers[1 - at]!, joined!)
  }
  return all
}

const hexOf = (delta: Delta<typeof Note>) => Buffer.from(encode(Note, delta)).toString('hex')

test('changes come out of a stream as they went in, also several as one', () => {
  for (let seed = 1; seed <= byDepth(8, 200, 5000); seed++) {
    let [out, into] = [deltaStream(), deltaStream()]
    for (const delta of history(seed)) {
      const [bytes, sent] = encodeNext(Note, out, delta)
      const [came, heard] = decodeNext(Note, into, bytes)
      expect(hexOf(came)).toBe(hexOf(delta))
      out = sent
      into = heard
    }
  }
})

test('a compact change decodes after its predecessor, is recognized as a duplicate, and is otherwise unusable', () => {
  let count = 0
  for (let seed = 1; seed <= byDepth(8, 200, 5000); seed++) {
    let [here, before] = [replica(Note, replicaId('cat', 1)), replica(Note, replicaId('cat', 1))]
    for (const delta of history(seed)) {
      const brief = briefOf(Note, delta)
      if (brief !== undefined) {
        count++
        const came = deltaOfBrief(Note, here, brief, {})
        expect(came && 'state' in came && hexOf(came)).toBe(hexOf(delta))
        expect(deltaOfBrief(Note, merge(Note, here, delta), brief, {})).toEqual({ seen: delta.seen })
        expect(deltaOfBrief(Note, replica(Note, replicaId('dan', 1)), brief, {})).toBeUndefined()
      }
      before = here
      here = merge(Note, here, delta)
    }
    expect(hexOf(before)).not.toBe(hexOf(here))
  }
  expect(count).toBeGreaterThan(20)
})

test('truncated or altered bytes are refused, or decode as another change', () => {
  const attempt = (read: () => unknown) => {
    try {
      read()
    } catch (error) {
      expect(error).toBeInstanceOf(DecodeError)
    }
  }
  for (let seed = 1; seed <= byDepth(2, 50, 1000); seed++) {
    let [out, here] = [deltaStream(), replica(Note, replicaId('cat', 1))]
    for (const delta of history(seed)) {
      const brief = briefOf(Note, delta)
      const [bytes, sent] = encodeNext(Note, out, delta)
      for (let at = 0; at < bytes.length; at++) {
        const altered = bytes.slice()
        altered[at] = (altered[at]! + 1 + ((seed * 31 + at * 7) % 255)) % 256
        attempt(() => decodeNext(Note, out, altered))
        expect(() => decodeNext(Note, out, bytes.subarray(0, at))).toThrow(DecodeError)
      }
      for (let at = 0; at < (brief?.bytes.length ?? 0); at++) {
        const altered = brief!.bytes.slice()
        altered[at] = (altered[at]! + 1 + ((seed * 31 + at * 7) % 255)) % 256
        attempt(() => deltaOfBrief(Note, here, { ...brief!, bytes: altered }, {}))
        expect(() => deltaOfBrief(Note, here, { ...brief!, bytes: brief!.bytes.subarray(0, at) }, {})).toThrow(
          DecodeError,
        )
      }
      out = sent
      here = merge(Note, here, delta)
    }
  }
})
