// The random choices of fuzz tests.

import { below, random } from '../../../../bench/shared/random'
import type { Dice } from './driver'

const words = ['a', 'aa', 'tea', 'milk ', ' ', '😀', '😁', '👩‍👩‍👧', 'e\u0301', 'שלום', '漢字', '<b>', '&']

export function seededDice(seed: number): Dice {
  const next = random(seed)
  const pick = <T>(items: readonly T[]) => items[below(next, items.length)] as T
  return { below: count => below(next, count), pick, word: () => pick(words) }
}
