// Yjs documents that grow in one direction.

import * as Y from 'yjs'
import { docWith, element, fragmentDoc, paragraph, quoted, table, textDoc, times, valueDoc, words } from './yjs-support'

const runs = (size: number) => times(size, i => ({ insert: 'tea', attributes: { link: { href: `/${i}`, rel: null } } }))
const lines = (size: number, formats: (i: number) => object) =>
  textDoc(times(size, i => ({ insert: 'a\n', attributes: formats(i) })))

export const shapes: Record<string, (size: number) => Y.Doc> = {
  paragraphs: size => fragmentDoc(times(size, () => paragraph())),
  'one list': size =>
    fragmentDoc([
      element(
        'bulletList',
        times(size, () => element('listItem', [paragraph()])),
      ),
    ]),
  'a long table': size => fragmentDoc([table(size / 2, 2)]),
  'a wide table': size => fragmentDoc([table(2, size / 2)]),
  'cells that span 1,000 columns': size => fragmentDoc([table(2, size / 2, y => ({ colspan: y ? 1 : 1000 }))]),
  'deep quotes': size => fragmentDoc(times(10, () => quoted(size / 10))),
  'links in one paragraph': size => fragmentDoc([element('paragraph', [words(runs(size))])]),
  'a list of Quill': size => lines(size, i => ({ list: 'bullet', indent: i % 8 })),
  'a ragged table of Quill': size => lines(size, i => ({ table: `row-${Math.max(i, size / 2)}` })),
  'documents in a map': size => docWith(doc => times(size, i => doc.getMap('pages').set(`${i}`, new Y.Text('a')))),
  'documents in a list': size =>
    docWith(doc =>
      doc.getArray('rows').push(times(size, () => new Y.Map([['parts', Y.Array.from([new Y.Text('a')] as never)]]))),
    ),
  'unset values': size => valueDoc(times(size, () => [undefined])),
}
