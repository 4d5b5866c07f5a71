// The list of accented letters, against the Unicode tables of this engine.

import { expect, test } from 'vitest'
import { folded } from '../../../src/protocol/selection/folding'

const letters = [
  [0xc0, 0x24f],
  [0x370, 0x4ff],
  [0x1e00, 0x1fff],
]
  .flatMap(([from = 0, to = 0]) => Array.from({ length: to - from + 1 }, (_, at) => String.fromCharCode(from + at)))
  .filter(letter => /\p{L}/u.test(letter))

test('all cases and compositions of a Latin, Greek or Cyrillic letter fold alike, and lose their accents', () => {
  const isRight = (letter: string): boolean => {
    const forms = [letter.toUpperCase(), letter.toLowerCase(), letter.normalize('NFD'), folded(letter)]
    return (
      forms.every(form => folded(form) === folded(letter)) && !/[\u0300-\u036f]/.test(folded(letter).normalize('NFD'))
    )
  }
  // This modifier is a letter only by its category, and decomposes to another one.
  expect(letters.filter(letter => letter !== '\u0374' && !isRight(letter))).toEqual([])
})

test.each([
  ['Crème Brûlée', 'creme brulee'],
  ['Tiếng Việt', 'tieng viet'],
  ['STRAẞE Straße', 'strasse strasse'],
  ['ΟΔΌΣ οδός', 'οδοσ οδοσ'],
  ['İstanbul ılık', 'istanbul ilik'],
  ['ﬁle ＡＰＩ', 'file api'],
  ['がっこう 학교 हिन्दी 😀', 'がっこう 학교 हिन्दी 😀'],
])('%s folds to %s', (text, expected) => expect(folded(text)).toBe(expected))
