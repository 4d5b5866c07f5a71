// `node scripts/run-ts.mjs test/system/editors/screenshots.ts [name…]`: writes docs/editors/<name>.png from the pages
// of examples/editors/.

import { editors } from '../../../examples/editors/notes/server'
import { closeBrowsers } from './support/browser'
import { openExample } from './support/example'

const item = (opens: number) => ({
  block: { type: 'paragraph', parents: [{ type: 'bulletList' }, { type: 'listItem' }], opens },
})
const spans = [
  ['Weekend trip', {}],
  ['\n', { block: { type: 'heading', attrs: { level: 2 } } }],
  ['The train leaves on ', {}],
  ['Saturday at 9:15', { bold: true }],
  ['.\nBook the ', {}],
  ['cabin', { link: 'https://example.com/cabin' }],
  ['\n', item(2)],
  ['Pack boots, a map and sandwiches', {}],
  ['\n', item(1)],
] as const
const note =
  '# Weekend trip\n\nThe train leaves on Saturday at 9:15.\n\n- Book the cabin\n- Pack boots, a map and sandwiches'

const names = process.argv.slice(2)
for (const name of editors.filter(name => names.length === 0 || names.includes(name))) {
  const { alice, bob, store, errors, close } = await openExample(name)
  store.note.change(edit => edit.insert(0, note))
  store.page.change(edit => {
    for (const [text, marks] of spans.toReversed()) edit.insert(0, text, marks)
  })
  await bob.shows('sandwiches')
  await bob.page.click('#editor', { position: { x: 500, y: 30 } })
  await bob.page.keyboard.press('Control+End', { delay: 200 })
  for (const _ of 'sandwiches') await bob.page.keyboard.press('Shift+ArrowLeft')
  await alice.shows('Bob')
  // Lets the last move arrive, and scroll bars fade.
  await alice.page.waitForTimeout(2000)
  await alice.page.locator('main').screenshot({ path: `docs/editors/${name}.png` })
  console.log(`docs/editors/${name}.png`, ...errors)
  await close()
}
await closeBrowsers()
