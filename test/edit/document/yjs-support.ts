// Builds Yjs documents, and imports them.

import { causal, eventual, type Json, list, lwwMap, lwwRegister, orMap, richDocument, struct } from 'meldkit'
import { importYjs } from 'meldkit/import/yjs'
import { open, type StoreOptions } from 'meldkit/store'
import { onTestFinished } from 'vitest'
import * as Y from 'yjs'

const fields = {
  page: causal(richDocument()),
  pages: causal(orMap(richDocument())),
  rows: causal(list(struct({ size: lwwRegister<Json>(1), parts: list(richDocument()) }))),
  values: eventual(lwwMap<Json>()),
  items: causal(list<Json>()),
}

export async function emptyStore(options: Pick<StoreOptions, 'limits' | 'connections'> = {}) {
  const store = await open(fields, options)
  onTestFinished(() => store.close())
  return store
}

/** Returns a store with the content, and each report as `kind path`. */
export async function imported(source: Y.Doc | Uint8Array) {
  const store = await emptyStore()
  const dropped: string[] = []
  importYjs(store, source, { onDropped: ({ kind, path }) => dropped.push(`${kind} ${path.join('.')}`) })
  return { store, dropped }
}

export function docWith(fill: (doc: Y.Doc) => unknown): Y.Doc {
  const doc = new Y.Doc()
  doc.transact(() => fill(doc))
  return doc
}

export function element(name: string, children: unknown[] = [], attrs: object = {}): Y.XmlElement {
  const node = new Y.XmlElement(name)
  for (const [key, value] of Object.entries(attrs)) node.setAttribute(key, value)
  node.insert(0, children as never)
  return node
}

export function words(ops: object[]): Y.XmlText {
  const text = new Y.XmlText()
  text.applyDelta(ops)
  return text
}

export const paragraph = (text = 'a') => element('paragraph', [new Y.XmlText(text)])
export const fragmentDoc = (nodes: unknown[]) => docWith(doc => doc.getXmlFragment('page').insert(0, nodes as never))
export const textDoc = (ops: object[]) => docWith(doc => doc.getText('page').applyDelta(ops))
export const valueDoc = (value: unknown) => docWith(doc => doc.getMap('values').set('a', value))
export const times = <T>(length: number, item: (i: number) => T): T[] => Array.from({ length }, (_, i) => item(i))
export const quoted = (depth: number) =>
  times(depth, Number).reduce(inner => element('blockquote', [inner]), paragraph())

export function table(rows: number, columns: number, attrs = (_row: number): object => ({})): Y.XmlElement {
  const cell = (y: number) => element('tableCell', [paragraph()], { colspan: 1, rowspan: 1, ...attrs(y) })
  const cells = (y: number) => times(columns, () => cell(y))
  return element(
    'table',
    times(rows, y => element('tableRow', cells(y))),
  )
}
