// Mutators have the method names and behavior of Map, Set and Array.

import {
  addWinsSet,
  causalLengthSet,
  change,
  draft,
  encode,
  growOnlySet,
  type ListEdit,
  list,
  lwwMap,
  type MovableListEdit,
  movableList,
  mvMap,
  orMap,
  pnCounter,
  removeWinsSet,
  replica,
  text,
  view,
} from 'meldkit'
import { describe, expect, test } from 'vitest'

describe.each([addWinsSet, removeWinsSet, causalLengthSet])('%o', make => {
  const Tags = make<string>()
  const [tags] = change(Tags, replica(Tags, 'alice'), edit => {
    edit.add('tea')
    edit.add('jam')
  })

  test('delete is remove', () => {
    const [deleted] = change(Tags, tags, edit => edit.delete('tea'))
    expect([...view(Tags, deleted)]).toEqual(['jam'])
    expect(encode(Tags, deleted)).toEqual(encode(Tags, change(Tags, tags, edit => edit.remove('tea'))[0]))
    expect([...view(Tags, draft(Tags, tags, tags => void tags.delete('tea'))[0])]).toEqual(['jam'])
  })

  test('has and size see what the change has done so far', () => {
    change(Tags, tags, edit => {
      const seen: unknown[] = [edit.has('tea'), edit.has('rye'), edit.size]
      edit.delete('tea')
      edit.add('rye')
      edit.add('oil')
      seen.push(edit.has('tea'), edit.has('rye'), edit.size)
      edit.clear()
      seen.push(edit.has('rye'), edit.size)
      expect(seen).toEqual([true, false, 2, false, true, 3, false, 0])
    })
  })
})

test('a growOnlySet supports has and size', () => {
  const Seen = growOnlySet<string>()
  change(Seen, replica(Seen, 'alice'), seen => {
    seen.add('m1')
    expect([seen.has('m1'), seen.has('m2'), seen.size]).toEqual([true, false, 1])
  })
})

test('an orMap supports delete, has and size', () => {
  const Votes = orMap(pnCounter())
  const [votes] = change(Votes, replica(Votes, 'alice'), edit => {
    edit.at('tea').increment()
    edit.create('jam')
    expect([edit.has('tea'), edit.has('jam'), edit.has('rye'), edit.size]).toEqual([true, true, false, 2])
  })
  const [deleted] = change(Votes, votes, edit => {
    edit.delete('tea')
    expect([edit.has('tea'), edit.size]).toEqual([false, 1])
  })
  expect([...view(Votes, deleted)]).toEqual([['jam', 0]])
  expect(encode(Votes, deleted)).toEqual(encode(Votes, change(Votes, votes, edit => edit.remove('tea'))[0]))
})

test('maps of values support get, has and size', () => {
  const [Prices, Seats] = [lwwMap<number>(), mvMap<string>()]
  change(Prices, replica(Prices, 'alice'), prices => {
    prices.set('tea', 3)
    if (!prices.has('jam')) prices.set('jam', (prices.get('tea') ?? 0) + 1)
    expect([prices.get('jam'), prices.size]).toEqual([4, 2])
    prices.delete('tea')
    expect([prices.get('tea'), prices.has('tea'), prices.size]).toEqual([undefined, false, 1])
  })
  change(Seats, replica(Seats, 'alice'), seats => {
    seats.set('12A', 'Ann')
    expect([seats.get('12A'), seats.has('12A'), seats.size]).toEqual([['Ann'], true, 1])
    seats.delete('12A')
    expect([seats.get('12A'), seats.has('12A'), seats.size]).toEqual([undefined, false, 0])
  })
})

test('sequences delete at an index, and have a length', () => {
  const edited = (edit: ListEdit<string> | MovableListEdit<string>) => {
    edit.push('a', 'b', 'c')
    edit.delete(1)
    edit.set(0, 'd')
    expect(edit.length).toBe(2)
  }
  const [Rows, Plan] = [list<string>(), movableList<string>()]
  expect(view(Rows, change(Rows, replica(Rows, 'alice'), edited)[0])).toEqual(['d', 'c'])
  expect(view(Plan, change(Plan, replica(Plan, 'alice'), edited)[0])).toEqual(['d', 'c'])
  const Note = text()
  change(Note, replica(Note, 'alice'), note => {
    note.insert(0, 'tea')
    note.delete(0, 1)
    expect(note.length).toBe(2)
  })
})
