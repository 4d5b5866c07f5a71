// Undo in a movable list follows the law of a list: rows are as if the change had never been made and everyone else's
// had.

import fc from 'fast-check'
import {
  type AnyCrdt,
  change,
  facetsOf,
  list,
  lwwRegister,
  merge,
  movableList,
  pnCounter,
  record,
  redo,
  replica,
  struct,
  text,
  undo,
  undoHistory,
  view,
} from 'meldkit'
import { describe, expect, test } from 'vitest'
import { byDepth, slow } from '../../../support/depth'
import { subjects } from '../undo-subjects'
import { undoWorld } from '../undo-world'

// biome-ignore lint/suspicious/noExplicitAny: the mutators of several types
type Any = any

const seed = Number(process.env.MELDKIT_SEED ?? 20260101)
const Row = struct({ letter: lwwRegister('?'), note: text(), votes: pnCounter() })

/** Three users of one list, who receive each change at once. */
function team(type: AnyCrdt) {
  const users = ['bob', 'ann', 'cy'].map(id => ({ now: replica(type, id), history: undoHistory(type) }))
  type User = (typeof users)[number]
  const shown = (of = users[0]!.now): string => JSON.stringify(view(type, of))
  function publish(by: number, next: User): void {
    users[by] = next
    for (const user of users) user.now = merge(type, user.now, next.now)
  }
  return {
    shown,
    edit(by: number, recipe: (edit: Any) => unknown): void {
      const { now, history } = users[by]!
      const [next] = change(type, now, recipe)
      publish(by, { now: next, history: record(type, history, now, next) })
    },
    /** Returns false, and does nothing, if the user's newest step has no visible effect. */
    cross(by: number, verb: typeof undo): boolean {
      const { now, history } = users[by]!
      const done = verb(type, now, history)
      const side = verb === undo ? 'undos' : 'redos'
      if (shown(done.replica) === shown() || done.history[side].length !== history[side].length - 1) return false
      publish(by, { now: done.replica, history: done.history })
      return true
    },
  }
}

function editorOf(shown: string, at: number): number {
  const rows: { letter: string }[] = JSON.parse(shown)
  return Number(rows[at % rows.length]?.letter ?? 0) % 3
}

const kinds = ['insert', 'edit', 'delete', 'undo', 'undo', 'redo'] as const
const steps = fc.array(fc.tuple(fc.constantFrom(...kinds), fc.nat(2), fc.nat(5)), { maxLength: 30, size: 'max' })

/**
 * Every visible undo and redo in a list has the same result in `type`. Each row has one editing user, because neither
 * type can separate the edits of several users in a restored row.
 */
const likeList = (type: AnyCrdt) =>
  fc.property(steps, all => {
    const teams = [team(list(Row)), team(type)] as const
    all.forEach(([kind, by, at], i) => {
      if (kind === 'undo' || kind === 'redo') teams.every(each => each.cross(by, kind === 'undo' ? undo : redo))
      else
        for (const each of teams)
          each.edit(kind === 'edit' ? editorOf(each.shown(), at) : by, rows => {
            if (kind === 'insert' || rows.length === 0) rows.insert(at % (rows.length + 1)).letter.set(`${i}`)
            else if (kind === 'delete') rows.delete(at % rows.length)
            else {
              rows.at(at % rows.length).votes.increment(2 ** i)
              rows.at(at % rows.length).note.insert(0, `${i} `)
            }
          })
      if (teams[1].shown() !== teams[0].shown())
        throw new Error(`got ${teams[1].shown()}, a list has ${teams[0].shown()}`)
    })
  })

/** The law itself, with concurrent changes and any order of delivery. */
const law = (type: AnyCrdt) =>
  fc.property(fc.nat(), run => void undoWorld({ ...subjects['list of records'], type }, run))

const hiding = movableList(Row, { onConflict: 'delete' })

test.each([
  ['list', list(Row)],
  ["movableList with onConflict 'delete'", hiding],
])('%s: undo and redo switch changes off and on', slow, (_, type) => {
  fc.assert(law(type), { numRuns: byDepth(8, 20, 1000), seed })
})

test('movableList: users who are in sync get the results of a list', slow, () => {
  fc.assert(likeList(movableList(Row)), { numRuns: byDepth(300, 1500, 6000), seed })
})

test('movableList: a move is undone after another user has restored the row', () => {
  const { edit, cross, shown } = team(movableList())
  edit(0, rows => rows.push('a', 'b', 'c'))
  edit(0, rows => rows.move(0, 2))
  edit(1, rows => rows.delete(2))
  cross(1, undo)
  cross(0, undo)
  expect(shown()).toBe('["a","b","c"]')
  cross(0, undo)
  expect(shown()).toBe('[]')
})

describe('a mutant that undoes to the old value', () => {
  const facets = facetsOf(hiding)
  const mutant: AnyCrdt = {
    ...hiding,
    facets: { ...facets, inverse: (scope, before) => facets.reconcile(scope, hiding.view(before), () => undefined) },
  }

  test.each<[string, (type: AnyCrdt) => fc.IProperty<Any>, RegExp]>([
    ['breaks the law', law, /model/],
    ['differs from a list', likeList, /a list has/],
  ])('%s', (_, property, message) => {
    const { errorInstance } = fc.check(property(mutant), { numRuns: 200, seed, endOnFailure: true })
    expect(String(errorInstance)).toMatch(message)
  })
})
