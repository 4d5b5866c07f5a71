// Each page of `npm run notes` runs, syncs and shows carets. `npm run test:editors examples -- -t quill` runs one.

import { expect, test } from 'vitest'
import { editors } from '../../examples/editors/notes/server'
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
