// The table "Offline edits that a purge costs" of docs/erasure.md.

import { causal, lwwMap, lwwRegister, orMap, removeWinsSet, richText, struct, tree } from 'meldkit'
import { testRooms } from 'meldkit/testing'
import { expect, test } from 'vitest'
import { type Loose, plain } from './support/secrets'

type Recipe = (edit: Loose) => unknown

/** Ann edits offline, and Bob deletes later. Resolves to what both then see. */
async function merged(type: Loose, [create, edit, remove]: readonly Recipe[], purges: boolean): Promise<unknown> {
  await using app = await testRooms({ field: causal(type) })
  const [ann, bob]: Loose[] = [await app.client('a'), await app.client('a')]
  ann.field.change(create)
  await app.settle()
  await app.offline(ann)
  ann.field.change(edit)
  await app.advance('1s')
  bob.field.change(remove)
  await app.settle()
  if (purges) await app.server.purge('a')
  await app.online()
  await app.advance('5s')
  expect(plain(ann.field.value)).toEqual(plain(bob.field.value))
  return plain(ann.field.value)
}

const Row = struct({ title: lwwRegister(''), done: lwwRegister(false) })
const rowEdits: Recipe[] = [
  rows => [rows.create('a'), rows.at('a').title.set('secret')],
  rows => rows.at('a').done.set(true),
  rows => rows.delete('a'),
]
const row = { a: { title: 'secret', done: true } }
const typed = (marks: object) => ({ text: '!', spans: [{ text: '!', marks }] })

test.each<[string, Loose, Recipe[], unknown, unknown]>([
  [
    'typing in deleted text survives without its marks',
    richText(),
    [text => text.insert(0, 'secret', { link: 'secret' }), text => text.insert(3, '!'), text => text.delete(0, 6)],
    typed({ link: 'secret' }),
    typed({}),
  ],
  ['an edit no longer restores a row', orMap(Row, { onConflict: 'keep' }), rowEdits, row, {}],
  ['an edit of a row is lost as before', orMap(Row, { onConflict: 'delete' }), rowEdits, {}, {}],
  [
    'a node that leaves its deleted parent returns empty',
    tree(lwwRegister('')),
    [
      nodes => nodes.at(nodes.create(nodes.create(null))).set('secret'),
      nodes => nodes.move(nodes.children(nodes.children(null)[0])[0], null),
      nodes => nodes.delete(nodes.children(null)[0]),
    ],
    [expect.objectContaining({ value: 'secret' })],
    [expect.objectContaining({ value: '' })],
  ],
  [
    'an older write of a deleted key is visible',
    lwwMap(),
    [map => map.set('a', 'secret'), map => map.set('a', `${map.get('a')}!`), map => map.delete('a')],
    {},
    { a: 'secret!' },
  ],
  [
    'an addition is no longer hidden by a removal',
    removeWinsSet(),
    [set => set.add('secret'), set => set.add('secret'), set => set.delete('secret')],
    {},
    { secret: 'secret' },
  ],
])('after a purge, %s', async (_, type, edits, usually, purged) => {
  expect([await merged(type, edits, false), await merged(type, edits, true)]).toEqual([usually, purged])
})
