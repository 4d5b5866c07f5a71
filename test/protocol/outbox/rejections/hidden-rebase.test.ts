// A store cannot rebase a change in a field that it may no longer read. It asks the server to reject the change only if
// a rebase could matter.

import { addWinsSet, change, mvRegister, openStruct, pnCounter, replica, resettableCounter } from 'meldkit'
import { expect, test } from 'vitest'
import { fieldSet } from '../../../../src/protocol/base/field-set'
import { needsHidden } from '../../../../src/protocol/outbox/rejections/client-pass'
import type { AnyEdit } from '../stories'

const type = openStruct({
  tags: addWinsSet<string>(),
  total: pnCounter(),
  visits: pnCounter(),
  score: resettableCounter(),
  title: mvRegister<string>(),
  owner: mvRegister<string>(),
})
const [confirmed] = change(type, replica(type, 'ann'), all => {
  all.tags.add('old')
  all.owner.set('old')
})
const hidden = fieldSet(['tags', 'total', 'score', 'title', 'owner'])

type Recipe = (all: AnyEdit) => void

test.each<[string, Recipe, Recipe, boolean]>([
  ['another element', all => all.tags.add('a'), all => all.tags.add('b'), false],
  ['the element that it had added', all => all.tags.add('a'), all => all.tags.delete('a'), false],
  ['an element that it had added again', all => all.tags.add('old'), all => all.tags.delete('old'), true],
  ['a register that it had written first', all => all.title.set('a'), all => all.title.set('b'), false],
  ['a register that it had overwritten', all => all.owner.set('a'), all => all.owner.set('b'), true],
  ['an element that it had removed', all => all.tags.clear(), all => all.tags.add('old'), true],
  ['the same counter', all => all.total.increment(), all => all.total.increment(), true],
  ['another hidden field', all => all.tags.add('a'), all => all.total.increment(), false],
  ['a readable field', all => all.visits.increment(), all => all.visits.increment(), false],
])('after a rejected change, a change of %s', (_, first, second, isVetoed) => {
  const [pending, rejected] = change(type, confirmed, first)
  const [, delta] = change(type, pending, second)
  expect(needsHidden(type, rejected, { delta, undoes: undefined, isVoid: false }, hidden)).toBe(isVetoed)
})

test.each<[string, Recipe, boolean]>([
  ['counts too', all => all.score.increment(), false],
  ['resets the counter', all => all.score.reset(), true],
])('after a rejected count, another tab %s', (_, second, isVetoed) => {
  const [pending, rejected] = change(type, confirmed, all => all.score.increment())
  const [, delta] = change(type, replica(type, 'ann~tab', pending), second)
  expect(needsHidden(type, rejected, { delta, undoes: undefined, isVoid: false }, hidden)).toBe(isVetoed)
})
