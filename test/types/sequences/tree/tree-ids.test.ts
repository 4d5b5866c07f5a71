// `reconcile` accepts only node ids that survive encoding.

import { decode, encode, reconcile, replica, tree, view } from 'meldkit'
import { expect, test } from 'vitest'

const Tree = tree()
const withParent = (id: string) => reconcile(Tree, replica(Tree, 'ann'), [{ id, children: [{}] }] as never)[0]

test.each(['1.5@b', '0@b', '01@b', '1e3@b', '-1@b', '@b', '1@'])('the id %s is refused', id => {
  expect(() => withParent(id)).toThrow('the id of a node')
})

test('an imported node keeps its children when it is encoded', () => {
  const imported = withParent('15@b.c')
  expect(JSON.stringify(view(Tree, imported))).toContain('@ann')
  expect(JSON.stringify(view(Tree, decode(Tree, encode(Tree, imported))))).toBe(JSON.stringify(view(Tree, imported)))
})
