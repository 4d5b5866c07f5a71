// The code of docs/editors/format.md.

// #region write
import { causal, richDocument } from 'meldkit'
import { open } from 'meldkit/store'

const store = await open({ page: causal(richDocument()) })
const item = { type: 'paragraph', parents: [{ type: 'bulletList' }, { type: 'listItem' }], opens: 1 }

store.page.change(page => {
  page.insert(page.length, 'Packing list', {})
  page.insert(page.length, '\n', { block: { type: 'heading', attrs: { level: 2 } } })
  page.insert(page.length, 'Boots', { bold: true })
  page.insert(page.length, '\n', { block: item })
})
// #endregion

// A second item with an image.
store.page.change(page => {
  page.insert(page.length, '\ufffc', { embed: { type: 'image', attrs: { src: '/map.png' } } })
  page.insert(page.length, '\n', { block: item })
})
store.page.value.text // => 'Packing list\nBoots\n\ufffc\n'

await store.close()
