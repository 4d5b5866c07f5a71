// @vitest-environment dom
// @module-tag slow

// A document that editors of 0ea9a66 wrote, with whole blocks and an array of comments.

import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { users } from '../edit/bindings/intent-run'

const stored = JSON.parse(readFileSync('test/released/0ea9a66/editor.json', 'utf8'))

async function opened() {
  const all = await users('')
  all.a.import(Buffer.from(stored.bytes, 'base64'))
  return { ...all, before: await all.exchange() }
}

test('a document of 0ea9a66 opens unchanged', async () => {
  const { a, view } = await opened()
  expect(a.page.value.spans).toEqual(stored.spans)
  expect(view.getJSON()).toEqual(stored.doc)
})

test('concurrent edits of it merge by line and attribute', async () => {
  const { ann, bob, before, exchange } = await opened()
  ann.tick('tea')
  bob.enter('tea', 3, 'jam')
  ann.uncomment('fox', 'B')
  bob.comment('fox', 'C')
  ann.size('said')
  bob.heading('said')
  ann.deleteRow('10')
  bob.type('10', 1, '5')
  expect(await exchange()).toBe(
    before
      .replace('[ ] tea', '[x] tea / [ ] jam')
      .replace('{A B}', '{A C}')
      .replace('center said{red}', '# center said{18px red}')
      .replace('10 | 20', '5 |'),
  )
})
