// Each page of `npm run notes` runs, syncs and shows carets. `npm test -- --editors examples -t quill` runs one.

import { expect, test } from 'vitest'
import { editors } from '../../../examples/editors/notes/server'
import { eventually } from './support/checks'
import { openExample } from './support/example'

test.each(editors)('the example for %s syncs', { timeout: 300_000 }, async name => {
  const { alice, bob, store, errors, close } = await openExample(name)
  try {
    await alice.page.click('#editor')
    await alice.page.keyboard.type('milk')
    await bob.shows('milk')
    await eventually(() => bob.page.locator('.meldkit-caret').allTextContents()).toEqual(['Alice'])
    expect(store.note.value + store.page.value.text).toMatch(/^milk\n?$/)
  } finally {
    await close()
    expect.soft(errors).toEqual([])
  }
})

test('a comment follows its text for both users, until it is resolved', { timeout: 300_000 }, async () => {
  const { alice, bob, errors, close } = await openExample('comments')
  const texts = ({ page }: typeof alice, selector: string) => eventually(() => page.locator(selector).allTextContents())
  try {
    await alice.page.click('.tiptap')
    await alice.page.keyboard.type('green tea')
    for (let i = 0; i < 3; i++) await alice.page.keyboard.press('Shift+ArrowLeft')
    await texts(bob, '.meldkit-selection').toEqual(['tea'])
    await alice.page.fill('aside input', 'Which <b>kind</b>?')
    await alice.page.keyboard.press('Enter')
    await texts(bob, 'article > *').toEqual(['tea', 'Text by others', 'Alice: Which <b>kind</b>?', 'Resolve'])
    await texts(alice, 'article small').toEqual(['Your text'])
    await bob.page.click('.tiptap')
    await bob.page.keyboard.type('pot')
    await alice.shows('pot')
    for (const user of [alice, bob]) await texts(user, '.commented').toEqual(['tea'])
    await bob.page.keyboard.press('ControlOrMeta+a')
    await bob.page.keyboard.press('Backspace')
    await texts(alice, 'article small').toEqual(['The text was deleted'])
    await bob.page.keyboard.press('ControlOrMeta+z')
    await texts(alice, '.commented').toEqual(['tea'])
    await bob.page.click('article button')
    await texts(alice, 'article, .commented').toEqual([])
  } finally {
    await close()
    expect.soft(errors).toEqual([])
  }
})
