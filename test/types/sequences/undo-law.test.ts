// After an undo, a sequence is what it would be if that change had never been made and everyone else's had.
// @module-tag long

import { type AnyCrdt, text } from 'meldkit'
import { describe, expect, test } from 'vitest'
import type { Scope } from '../../../src/types/contract'
import { dotsOfPieces } from '../../../src/types/sequences/dots'
import { updateVisibility } from '../../../src/types/sequences/revive'
import type { TextState } from '../../../src/types/sequences/text/text'
import { byDepth, slow } from '../../support/depth'
import { subjects } from './undo-subjects'
import { undoWorld } from './undo-world'

const seeds = (count: number) => Array.from({ length: count }, (_, seed) => seed)

describe.each(Object.entries(subjects))('%s', (_, subject) => {
  test('undo and redo switch changes off and on', slow, () => {
    for (const seed of seeds(byDepth(8, 16, 1000))) undoWorld(subject, seed)
  })

  test.each(['history', 'tombstones'] as const)('replicas agree while compactions drop %s', slow, forgets => {
    for (const seed of seeds(byDepth(3, 6, 1000))) undoWorld(subject, seed, forgets)
  })
})

test('one history of a text matches the model', () => void undoWorld(subjects.text, 1))

const Text = text()
const { inverse } = Text.facets!
const emitting = (keeps: (next: TextState, now: TextState) => boolean): AnyCrdt => ({
  ...Text,
  facets: {
    ...Text.facets!,
    inverse(scope: Scope<TextState>, ...rest) {
      const none = { ids: [], values: [] }
      const emit = (delta: TextState) =>
        keeps(Text.join(scope.read(), delta, none, none, null), scope.read()) && scope.emit(delta)
      inverse({ ...scope, emit }, ...rest)
    },
  },
})

test.each<[string, AnyCrdt]>([
  [
    'leaves out revocations that show nothing',
    emitting((next, now) => next.revivals === now.revivals || next.root.visible > now.root.visible),
  ],
  [
    'does not delete what others have deleted',
    emitting((next, now) => next.revivals !== now.revivals || next.root.visible < now.root.visible),
  ],
  [
    'forgets the revocations of a second writer',
    {
      ...Text,
      join(...sides) {
        const joined = Text.join(...sides)
        const revivals = joined.revivals.map(each => ({
          ...each,
          revocations: each.revocations.filter(({ id }) => id === each.revocations[0]!.id),
        }))
        return revivals.length === 0 ? joined : updateVisibility(joined, revivals, dotsOfPieces(revivals))
      },
    },
  ],
])('the model catches a text that %s', slow, (_, type) => {
  const isCaught = (seed: number) => {
    try {
      return !undoWorld({ ...subjects.text, type }, seed)
    } catch (error) {
      return String(error).includes('model')
    }
  }
  expect(seeds(100).some(isCaught)).toBe(true)
})
