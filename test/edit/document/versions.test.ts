// A write with a version follows the laws for concurrent edits, whichever side is the script.
// @module-tag slow

import fc from 'fast-check'
import { getMarkdown, setMarkdown } from 'meldkit/document/markdown'
import { editing } from 'meldkit/edit'
import { expect, test } from 'vitest'
import { linesAt, pageOf } from './support'

async function merged(base: string, user: string, script: string) {
  const page = await pageOf(base)
  const { version } = editing(page)
  setMarkdown(page, user)
  setMarkdown(page, script, { version })
  return page
}

const table = (rows: string) => `| A | B |\n| --- | --- |\n${rows}| 3 | 40 |`

test.each([
  [table('| 1 | 2 |\n'), table('| 1 | 25 |\n'), table(''), table('|  | 5 |\n')],
  ['a\n\n## b\n\nc', 'a\n\n## bx\n\nc', 'a\n\nc', 'a\n\n## x\n\nc'],
  ['- [x] a b\n- [ ] c', '- [x] xa b\n- [ ] c', '- [ ] c', '- [x] x\n- [ ] c'],
  ['a\n\nb c', 'a\n\nb x c', 'a b c', 'a b x c'],
  ['- a\n- b', '- x\n- a\n- y\n- b\n- z', '1. a\n2. b', '1. x\n2. a\n3. y\n4. b\n5. z'],
  ['- a\n- b', '- a\n- x\n- b\n\ny', '- [ ] a\n- [x] b', '- [ ] a\n- [ ] x\n- [x] b\n\ny'],
  ['- a\n  - b', '- a\n  - b\n- x', '- a\n  1. b', '- a\n  1. b\n- x'],
  ['## a b\n\nc', '## a\n\n## b\n\nc', '### a b\n\nc', '### a\n\n## b\n\nc'],
  ['- [ ] a b', '- [ ] a\n- [ ] b', '- [x] a b', '- [x] a\n- [ ] b'],
  ['# a\n\nb', 'a\n\nb', '# a x\n\nb', 'a x\n\nb'],
  ['- [x] a\n- [x] b', '- [ ] a\n- [x] b', '- [x] a\n- [ ] b', '- [ ] a\n- [ ] b'],
  ['- a\n\nb', '1. a\n\nb', '- ## a\n\nb', '1. ## a\n\nb'],
  ['a', 'a\n\nb', '# a', '# a\n\nb'],
])('%j, edited to %j and to %j, becomes %j', async (base, one, other, expected) => {
  expect(getMarkdown(await merged(base, one, other))).toBe(`${expected}\n`)
  expect(getMarkdown(await merged(base, other, one))).toBe(`${expected}\n`)
})

test('new text stays, and never enters another block', () => {
  const edits = fc.array(fc.constantFrom('keep', 'delete', 'type', 'add', 'restyle'), { minLength: 4, maxLength: 4 })
  const sourceOf = (prefix: string, kinds: readonly string[], side: string) =>
    `${kinds
      .flatMap((kind, i) => {
        const line = `${prefix}${kind === 'restyle' ? '## ' : ''}a${i} b${i} c${i}`
        if (kind === 'add') return [line, `${prefix}new${side}${i + 5}`]
        return kind === 'delete' ? [] : kind === 'type' ? line.replace(' b', ` ${side}${i} b`) : line
      })
      .join('\n\n')}\n\n${prefix}End`
  return fc.assert(
    fc.asyncProperty(fc.constantFrom('', '- ', '1. '), edits, edits, async (prefix, ours, theirs) => {
      // A new line next to a deleted one is a replacement, which keeps the block.
      fc.pre([ours, theirs].every(kinds => !kinds.includes('add') || !kinds.includes('delete')))
      const sources = [sourceOf(prefix, ours, 'X'), sourceOf(prefix, theirs, 'Y')] as const
      const page = await merged(sourceOf(prefix, Array(4).fill('keep'), ''), ...sources)
      for (const word of sources.join().match(/[XY]\d/g) ?? []) expect(page.value.text).toContain(word)
      for (const { text } of linesAt(page)) expect(new Set(text.match(/\d|End/g)).size, text).toBe(1)
    }),
  )
})
