// The code of docs/migrating/yjs.md.

import * as Y from 'yjs'

const old = new Y.Doc()
old.getText('note').insert(0, 'Pack the boots')
old.getText('note').format(9, 5, { bold: true })
old.getMap('settings').set('theme', 'dark')
old.getArray('steps').push(['pack', 'leave'])
const update = Y.encodeStateAsUpdate(old)

// #region import
import { causal, eventual, type Json, list, lwwMap, richDocument } from 'meldkit'
import { editing } from 'meldkit/edit'
import { open } from 'meldkit/store'

const store = await open({
  note: causal(richDocument()),
  settings: eventual(lwwMap<Json>()),
  steps: eventual(list<string>()),
})

const doc = new Y.Doc()
Y.applyUpdate(doc, update) // the bytes that you stored
editing(store.settings).reconcile(doc.getMap('settings').toJSON())
editing(store.steps).reconcile(doc.getArray('steps').toJSON())
store.note.change(note => {
  for (const { insert, attributes } of doc.getText('note').toDelta()) note.insert(note.length, insert, attributes ?? {})
})
// #endregion
store.settings.value // => { theme: 'dark' }
store.steps.value // => ['pack', 'leave']
store.note.value.spans // => [{ text: 'Pack the ', marks: {} }, { text: 'boots', marks: { bold: true } }]
await store.close()
