import fc from 'fast-check'
import { InvariantError } from 'meldkit'
import { type BlocksEdit, changeBlocks, type DocumentBlock, getBlocks } from 'meldkit/document'
import { getMarkdown, setMarkdown } from 'meldkit/document/markdown'
import { editing } from 'meldkit/edit'
import { expect, test } from 'vitest'
import { slow } from '../../support/depth'
import { outline, pageOf } from './support'

const at = (page: BlocksEdit, type: string, text?: string) =>
  page.find(block => block.type === type && (text === undefined || block.text === text))
const table = '| A | B |\n| --- | --- |\n| 1 | 2 |'

test.each<[string, string, (page: BlocksEdit) => unknown, string]>([
  ['insert an item', '- a\n- b', page => page.insertAfter(at(page, 'listItem'), 'x'), '- a\n- x\n- b'],
  ['insert a first item', '3. a', page => page.insertBefore(at(page, 'listItem'), 'x'), '3. x\n4. a'],
  ['insert into an item', '- a\n- b', page => page.insertAfter(at(page, 'paragraph'), 'x'), '- a\n\n  x\n- b'],
  ['insert into a quote', '> a', page => page.append('x\ny', at(page, 'blockquote')), '> a\n>\n> x\n>\n> y'],
  ['append a row', table, page => page.append(['3', '4'], at(page, 'table')), `${table}\n| 3 | 4 |`],
  ['append a short row', table, page => page.append('3', at(page, 'table')), `${table}\n| 3 |  |`],
  [
    'append a column',
    table,
    page => at(page, 'table').children.map(row => page.append('x', row)),
    '| A | B | x |\n| --- | --- | --- |\n| 1 | 2 | x |',
  ],
  [
    'move a block',
    '- a **b** ![c](/d)\n\ne',
    page => page.append(at(page, 'bulletList')) && page.remove(at(page, 'bulletList')),
    'e\n\n- a **b** ![c](/d)',
  ],
  [
    'rewrite the text around an image',
    'one two ![c](/d) three four',
    page => page.update(at(page, 'paragraph'), { text: 'quite unlike \ufffc anything before' }),
    'quite unlike ![c](/d) anything before',
  ],
  [
    'leave out an attribute',
    '',
    page => page.append({ type: 'heading', attrs: { level: undefined as never }, text: 'a' }),
    '# a',
  ],
  ['append a second list', '- a', page => page.append({ type: 'bulletList', text: 'b' }), '- a\n\n+ b'],
  ['fill an empty document', '', page => page.append({ type: 'heading', text: 'a' }), '# a'],
  [
    'split an item',
    '- [x] a**bc**\n  - d',
    page => page.split(at(page, 'taskItem'), 2),
    '- [x] a**b**\n- [ ] **c**\n  - d',
  ],
  ['split a quoted paragraph', '> ab', page => page.split(at(page, 'paragraph'), 1), '> a\n>\n> b'],
  [
    'split a later block of a quote',
    '> a\n>\n> bc',
    page => page.split(at(page, 'blockquote'), 3),
    '> a\n>\n> b\n\n> c',
  ],
  ['split at the start', '- a', page => page.split(at(page, 'listItem'), 0), '-\n- a'],
  ['split at the end', '- a', page => page.split(at(page, 'listItem'), 1), '- a\n-'],
  ['append code', '#', page => page.append({ type: 'codeBlock', text: 'a\nb' }), '#\n\n```\na\nb\n```'],
  ['extend marked text', '## a **b**', page => page.update(at(page, 'heading'), { text: 'a b c' }), '## a **b c**'],
  ['split code', '```\nab\n```', page => page.split(at(page, 'codeBlock'), 1), '```\na\n```\n\n```\nb\n```'],
  [
    'tick an item',
    '- [ ] a\n- [ ] b',
    page => page.update(at(page, 'taskItem', 'b'), { attrs: { checked: true } }),
    '- [ ] a\n- [x] b',
  ],
  ['remove an attribute', '## a', page => page.update(at(page, 'heading'), { attrs: { level: null } }), '# a'],
  ['set a type', '- a', page => page.update(at(page, 'paragraph'), { type: 'heading', attrs: { level: 2 } }), '- ## a'],
  [
    'set the type of a list',
    '- a\n- b',
    page => page.update(at(page, 'bulletList'), { type: 'taskList' }),
    '- [ ] a\n- [ ] b',
  ],
  [
    'set a text',
    'a **big** dog',
    page => page.update(at(page, 'paragraph'), { text: 'a small dog!' }),
    'a **small** dog!',
  ],
  ['set a cell', table, page => page.update(at(page, 'tableCell'), { text: '9' }), table.replace('1', '9')],
  ['set code', '```\na\nb\n```', page => page.update(at(page, 'codeBlock'), { text: 'a\nx\nb' }), '```\na\nx\nb\n```'],
  [
    'turn code into text',
    '```\na\nb\n```',
    page => page.update(at(page, 'codeBlock'), { type: 'paragraph' }),
    'a\n\nb',
  ],
  ['wrap', 'a', page => page.wrap(page.wrap(at(page, 'paragraph'), 'orderedList'), 'blockquote'), '> 1. a'],
  ['unwrap', '- a\n- b', page => page.unwrap(at(page, 'bulletList')), 'a\n\nb'],
  ['remove the first item', '- a\n- b', page => page.remove(at(page, 'paragraph')), '- b'],
  ['remove a cell', table, page => page.remove(at(page, 'tableCell')), table.replace('1', '')],
  ['remove a row', table, page => page.remove(at(page, 'tableRow', '1\n2')), '| A | B |\n| --- | --- |'],
  ['remove everything', '- a', page => page.remove(at(page, 'paragraph')), ''],
])('%s', async (_, before, recipe, after) => {
  const page = await pageOf(before)
  changeBlocks(page, recipe)
  expect(getMarkdown(page).trimEnd()).toBe(after)
})

test.each<[string, (page: BlocksEdit) => unknown]>([
  [
    'a heading cannot be directly inside a bulletList',
    page => page.insertAfter(at(page, 'listItem'), { type: 'heading' }),
  ],
  ['a listItem cannot be directly inside a doc', page => page.append({ type: 'listItem' })],
  ['cannot turn a paragraph into a blockquote', page => page.update(at(page, 'paragraph'), { type: 'blockquote' })],
  ['cannot append to a paragraph', page => page.append('b', at(page, 'paragraph'))],
  ['expected an offset from 0 to 2', page => page.split(at(page, 'listItem'), 3)],
  ['inside a character', page => page.split(at(page, 'listItem'), 1)],
  ['cannot set this text', page => page.update(at(page, 'paragraph'), { text: 'a\nb' })],
  ['script URL', page => page.update(page.append({ type: 'image' }), { attrs: { src: 'javascript:a' } })],
  [
    '100 levels',
    page =>
      page.append(
        Array(101)
          .fill(0)
          .reduce(inner => ({ type: 'blockquote', children: [inner] }), 'a'),
      ),
  ],
  ['100 levels', page => Array.from({ length: 50 }, () => page.wrap(at(page, 'paragraph'), 'bulletList'))],
  ['script URL', page => page.append({ type: 'image', attrs: { src: 'javascript:a' } })],
  ['cannot store this content', page => page.append({ attrs: { at: new Map() as never } })],
  ['expected a block such as', page => page.append(7 as never)],
  ['expected a block of this recipe', page => page.remove({ ...at(page, 'paragraph') })],
  ['no property "level"', page => page.append({ type: 'heading', level: 2 } as never)],
  ['both text and children', page => page.append({ type: 'blockquote', text: 'a', children: ['b'] })],
  ['find needs a function', page => page.find('a' as never)],
  ['expected a block such as', page => page.append({ attrs: [] as never })],
  ['expected a block such as', page => page.append({ children: 'a' as never })],
  ['expected a block such as', page => page.update(at(page, 'paragraph'), { text: 5 as never })],
  ['expected the type of a block', page => page.append({ type: '' })],
  ['expected the type of a block', page => page.wrap(at(page, 'paragraph'), 5 as never)],
  ['a heading cannot have children', page => page.append({ type: 'heading', children: ['a'] })],
  ['a video cannot have children', page => page.append({ type: 'video', children: ['a'] })],
  ['a video cannot have text', page => page.append({ type: 'video', text: 'a' })],
  ['cannot split a video', page => page.split(page.append({ type: 'video' }), 0)],
  ['cannot split a table', page => page.split(page.append({ type: 'table' }), 0)],
  ['cannot set this text of a video', page => page.update(page.append({ type: 'video' }), { text: 'a' })],
  ['cannot turn a paragraph into a video', page => page.update(at(page, 'paragraph'), { type: 'video' })],
  ['cannot turn a bulletList into a table', page => page.update(at(page, 'bulletList'), { type: 'table' })],
  ['into a heading', page => page.update(page.append({ type: 'blockquote' }), { type: 'heading' })],
  ['Use a listItem', page => page.update(at(page, 'listItem'), { type: 'blockquote' })],
  ['Use update', page => page.wrap(at(page, 'paragraph'), 'heading')],
  ['cannot wrap a listItem', page => page.wrap(at(page, 'listItem'), 'listItem')],
  ['cannot unwrap a listItem', page => page.unwrap(at(page, 'listItem'))],
  ['cannot unwrap a paragraph', page => page.unwrap(at(page, 'paragraph'))],
  ['that is not removed', page => [page.blocks[0]!, page.blocks[0]!].map(page.remove)],
  ['no block passes', page => at(page, 'table')],
  ['must not be async', async () => {}],
])('refuses, and changes nothing: %s', async (message, recipe) => {
  const page = await pageOf('- 😀')
  const { version } = editing(page)
  expect(() => changeBlocks(page, edit => edit.append('first') && recipe(edit))).toThrow(message)
  expect(editing(page).version).toBe(version)
})

test('with a version, the recipe sees that version, and later changes are kept', async () => {
  const page = await pageOf('- ab\n- cd')
  const { version } = editing(page)
  setMarkdown(page, 'Intro\n\n- ab!\n- xcd')
  changeBlocks(page, edit => edit.split(edit.insertAfter(at(edit, 'listItem', 'ab'), 'yz'), 1), { version })
  expect(getMarkdown(page)).toBe('Intro\n\n- ab!\n- y\n- z\n- xcd\n')
})

test('after any operations, the stored blocks are those that the recipe saw last', slow, () => {
  const all = (blocks: readonly DocumentBlock[]): DocumentBlock[] =>
    blocks.flatMap(block => [block, ...all(block.children)])
  const types = [
    'paragraph',
    'heading',
    'codeBlock',
    'horizontalRule',
    'blockquote',
    'taskList',
    'orderedList',
    'callout',
  ]
  const step = fc.tuple(fc.nat(8), fc.nat(99), fc.constantFrom(...types), fc.constantFrom('', 'a', 'b c'))
  return fc.assert(
    fc.asyncProperty(fc.array(step, { size: 'small' }), async steps => {
      const page = await pageOf(`# a\n\n3. a\n   - [x] b c\n4. > a\n\n\`\`\`\na\nb\n\`\`\`\n\n${table}`)
      for (const [kind, index, type, text] of steps) {
        let expected = JSON.stringify(getBlocks(page))
        try {
          changeBlocks(page, edit => {
            const block = all(edit.blocks)[index % all(edit.blocks).length] as DocumentBlock
            const content =
              block.type === 'tableRow' ? [text, text] : block.type.endsWith('Item') ? text : { type, text }
            ;[
              () => edit.insertBefore(block, content),
              () => edit.insertAfter(block, content),
              () => edit.split(block, text.length),
              () => edit.update(block, { type }),
              () => edit.update(block, { text }),
              () => edit.update(block, { attrs: { tone: text || null } }),
              () => edit.wrap(block, type),
              () => edit.unwrap(block),
              () => edit.remove(block),
            ][kind]?.()
            expected = JSON.stringify(edit.blocks)
          })
        } catch (error) {
          expect(error).toBeInstanceOf(InvariantError)
        }
        expect(JSON.parse(JSON.stringify(getBlocks(page)))).toEqual(JSON.parse(expected))
      }
    }),
  )
})

// The laws for concurrent edits hold whichever side is the script. versions.test.ts searches for more cases.
test.each([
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
  ['a b', '# c\n\na b', 'x a b', '# c\n\nx a b'],
  ['a\n\nb\n\nc', 'a\n\nc', 'a\n\n## b\n\nc', 'a\n\nc'],
  ['a\n\nb\n\nc', 'a\n\nc', 'a\n\nb\n\n## x\n\nc', 'a\n\n## x\n\nc'],
  ['- a\n- b', '1. a\n2. b', '- a\n  - x\n- b', '1. a\n   - x\n2. b'],
  ['- [x] a', '- [x] a\n- [x] x', '- [ ] a', '- [ ] a\n- [x] x'],
])('%j, edited to %j and with a version to %j, becomes %j', async (base, one, other, expected) => {
  for (const [user, script] of [
    [one, other],
    [other, one],
  ] as const) {
    const page = await pageOf(base)
    const { version } = editing(page)
    setMarkdown(page, user)
    setMarkdown(page, script, { version })
    expect(getMarkdown(page)).toBe(`${expected}\n`)
  }
})

test('of concurrent changes to attributes, different ones all stay, and the script wins the rest', async () => {
  const page = await pageOf('a')
  const set = (attrs: DocumentBlock['attrs'], options = {}) =>
    changeBlocks(page, edit => edit.update(edit.blocks[0]!, { attrs }), options)
  set({ both: 1, gone: 1, pair: [1, 1], grown: [1] })
  const { version } = editing(page)
  set({ both: 2, user: 2, pair: [2, 1], grown: [1, 2] })
  set({ both: 3, gone: null, pair: [1, 3], grown: [3] }, { version })
  expect(getBlocks(page)[0]?.attrs).toStrictEqual({ both: 3, user: 2, pair: [2, 3], grown: [3] })
})

test.each<[string, string, (page: BlocksEdit) => unknown, string]>([
  [
    'an attribute keeps the others',
    '## a',
    page => page.update(page.blocks[0]!, { attrs: { tone: 1 } }),
    'heading level=2 tone=1(a)',
  ],
  [
    'a new type drops the attributes',
    '## a',
    page => page.update(page.blocks[0]!, { type: 'paragraph' }),
    'paragraph(a)',
  ],
  [
    'an empty line can become a rule',
    '',
    page => page.update(page.blocks[0]!, { type: 'horizontalRule' }),
    'horizontalRule()',
  ],
  [
    'a quote can become another container',
    '> a',
    page => page.update(page.blocks[0]!, { type: 'callout' }),
    'callout(paragraph(a))',
  ],
  [
    'an unknown type can have children',
    '',
    page => page.append({ type: 'callout', children: ['a'] }),
    'callout(paragraph(a))',
  ],
  ['a rule is not replaced like an empty document', '---', page => page.append('a'), 'horizontalRule(),paragraph(a)'],
  [
    'an empty last paragraph stays',
    'a',
    page => ['', 'b'].map(text => page.append(text)),
    'paragraph(a),paragraph(),paragraph(b)',
  ],
  [
    'an empty quote keeps its line',
    '',
    page => page.append('a', page.append({ type: 'blockquote' })),
    'blockquote(paragraph(),paragraph(a))',
  ],
  [
    'code is split in a later line',
    '```\na\nbc\nd\n```',
    page => page.split(page.blocks[0]!, 3),
    'codeBlock(a\nb),codeBlock(c\nd)',
  ],
  [
    'code grows from one line',
    '```\na\n```',
    page => page.update(page.blocks[0]!, { text: 'a\nb' }),
    'codeBlock(a\nb)',
  ],
  ['code shrinks to one line', '```\na\nb\n```', page => page.update(page.blocks[0]!, { text: 'b' }), 'codeBlock(b)'],
  [
    'a table has cells and no headers by default',
    '',
    page => page.append({ type: 'table', children: [['a']] }),
    'table(tableRow(tableCell(paragraph(a))))',
  ],
  [
    'a cell keeps its attributes as a header',
    '',
    page => {
      page.append({ type: 'table', children: [[{ attrs: { align: 'right' }, text: 'a' }]] })
      page.update(at(page, 'tableCell'), { type: 'tableHeader' })
    },
    'table(tableRow(tableHeader align=right(paragraph(a))))',
  ],
  [
    'items keep their attributes in a list of the same kind',
    '- a',
    page => {
      page.update(at(page, 'listItem'), { attrs: { tone: 1 } })
      page.update(page.blocks[0]!, { type: 'orderedList' })
    },
    'orderedList(listItem tone=1(paragraph(a)))',
  ],
])('%s, in the recipe and in the store', async (_, before, recipe, after) => {
  const page = await pageOf(before)
  changeBlocks(page, edit => {
    recipe(edit)
    expect(edit.blocks.map(outline).join()).toBe(after)
  })
  expect(getBlocks(page).map(outline).join()).toBe(after)
})

test.each([0, 2])('typing stays in its line when a script splits it at the offset %i', async offset => {
  const page = await pageOf('ab')
  const { version } = editing(page)
  page.change(edit => edit.insert(1, 'x'))
  changeBlocks(page, edit => edit.split(edit.blocks[0]!, offset), { version })
  expect(getBlocks(page).map(block => block.text)).toEqual(offset === 0 ? ['', 'axb'] : ['axb', ''])
})
