// The code of docs/migrating/yjs.md.

import * as Y from 'yjs'

const old = new Y.Doc()
const heading = new Y.XmlElement('heading')
heading.insert(0, [new Y.XmlText('Trip')])
old.getXmlFragment('default').insert(0, [heading])
old.getText('note').applyDelta([{ insert: 'Map: ' }, { insert: { image: '/map.png' } }])
old.getMap('settings').set('theme', 'dark')
old.getArray('steps').push(['pack', 'leave'])
const update = Y.encodeStateAsUpdate(old)

// #region import
import { causal, eventual, type Json, list, lwwMap, richDocument } from 'meldkit'
import { importYjs } from 'meldkit/import/yjs'
import { open } from 'meldkit/store'

const store = await open({
  page: causal(richDocument()),
  note: causal(richDocument()),
  settings: eventual(lwwMap<Json>()),
  steps: eventual(list<string>()),
})

// `update` is a Y.Doc, or the bytes that you stored. Tiptap calls its fragment "default".
const { receipts } = importYjs(store, update, { fields: { default: 'page' } })
for (const receipt of receipts) await receipt.reached('saved')
store.steps.value // => ['pack', 'leave']
// #endregion
store.settings.value // => { theme: 'dark' }
store.page.value.text // => 'Trip\n'
store.note.value.spans[1]?.marks // => { embed: { type: 'image', attrs: { src: '/map.png' } } }
importYjs(store, update, { fields: { default: 'page' } }).imported // => []
await store.close()

const board = await open({ shapes: eventual(lwwMap<Json>()) })
const drawing = new Y.Doc()
drawing.getMap('shapes').set('line', [1, undefined, 3])

const report: string[] = []
importYjs(board, drawing, { onDropped: ({ kind, path }) => report.push(`${kind} at ${path.join('.')}`) })
report // => ['undefined at shapes.line.1']
board.shapes.value.get('line') // => [1, null, 3]
await board.close()
