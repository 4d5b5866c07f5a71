// Long texts and lists are split into parts. Joining those in any order restores the same bytes.

import { type AnyCrdt, type Delta, encode } from 'meldkit'
import { expect, test } from 'vitest'
import { emptyContext } from '../../src/clocks/causal-context'
import { decodeState, encodeState } from '../../src/node/sync/fragments/fragment'
import { makeDelta } from '../../src/replica/replica'
import { history, typeOf } from '../codec/golden'
import { byDepth } from '../support/depth'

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
    (all, part) => type.join(all, decodeState(type, part, seen)[0], emptyContext(), emptyContext(), null) as unknown,
    type.bottom as unknown,
  )
  return makeDelta<AnyCrdt>(names, seen, ahead, chains, stamp, state)
}

test.each(['text', 'list'])('%s: the parts of any version make the version, in any order', name => {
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
