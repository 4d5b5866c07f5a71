// `changesSince` on a replica without a log: small where the state proves that this is complete, and always exact.

import fc from 'fast-check'
import {
  type AnyCrdt,
  addWinsSet,
  type CausalContext,
  change,
  changesSince,
  contextLeq,
  contextsDisjoint,
  countDots,
  type Delta,
  decode,
  type Edit,
  encode,
  growOnlySet,
  list,
  lwwMap,
  lwwRegister,
  merge,
  movableList,
  mvMap,
  orMap,
  pnCounter,
  type Replica,
  reconcile,
  record,
  register,
  removeWinsSet,
  replica,
  richText,
  struct,
  subtractContexts,
  text,
  toJson,
  tree,
  undo,
  undoHistory,
  view,
} from 'meldkit'
import { histories, interpret } from 'meldkit/laws'
import { describe, expect, test } from 'vitest'
import { fixtures } from '../support/arbitraries'
import { setFixture } from '../support/arbitraries/add-wins-set'
import type { Fixture } from '../support/arbitraries/model'
import { byDepth, slow } from '../support/depth'
import { hexOf, line, runsOf, Tags, tagsOf } from './support'

const loaded = <T extends AnyCrdt>(type: T, from: Delta<T>) => replica(type, 'server', decode(type, encode(type, from)))
const overWire = <T extends AnyCrdt>(type: T, delta: Delta<T>) => decode(type, encode(type, delta))

type Answer = (type: AnyCrdt, server: Replica<AnyCrdt>, seen: CausalContext) => Delta<AnyCrdt>

/** The law: the answer brings the client up to date, and equals the join of the changes that it counts as seen. */
function answersAreExact(fixture: Fixture<AnyCrdt, unknown>, answer: Answer, numRuns: number): void {
  const { type } = fixture
  const empty = replica(type, 'third')
  const stateOf = (version: Delta<AnyCrdt>) => toJson(type, version).state
  fc.assert(
    fc.property(histories(fixture.edits), fixture.edits, (history, op) => {
      const { versions, newest, changes } = interpret(fixture, history, { freeze: false })
      // Histories have no undo, so one is added.
      const before = newest[0]!.value
      const [after, edit] = change(type, before, mutators => fixture.apply(mutators, op))
      const undone = undo(type, after, record(type, undoHistory(type), before, after))
      const deltas = [...changes.flatMap(({ delta }) => delta ?? []), edit, undone.delta]
      const clients = new Set([...versions.map(({ value }) => value), after])
      for (const value of new Set([...newest.map(({ value }) => value), after, undone.replica])) {
        const server = loaded(type, value)
        for (const client of clients) {
          const delta = overWire(type, answer(type, server, client.seen))
          expect(hexOf(type, merge(type, client, delta))).toBe(hexOf(type, merge(type, client, server)))
          const claimed = deltas.filter(each => !contextsDisjoint(each.seen, delta.seen))
          expect(claimed.every(each => contextLeq(each.seen, delta.seen))).toBe(true)
          const joined = claimed.reduce((all, each) => merge(type, all, each), empty)
          expect(stateOf(merge(type, empty, delta))).toEqual(stateOf(joined))
        }
      }
    }),
    { numRuns },
  )
}

describe('the answer of a loaded replica is complete, and safe for any other replica', slow, () => {
  test.each(fixtures.map(fixture => [fixture.name, fixture] as const))('%s', (_, fixture) => {
    answersAreExact(fixture, (type, server, seen) => changesSince(type, server, seen).delta, byDepth(3, 60, 600))
  })

  test('an answer with only the live content of the missing changes breaks the law', () => {
    const forgetful: Answer = (type, server, seen) => {
      const { delta } = changesSince(type, server, seen)
      const claimed = subtractContexts(server.seen, seen)
      const gap = { claimed, resend: true, seenByNewer: server.seen, seenByOlder: server.seen }
      if (server.seen.ids.length > 1 || claimed.values[0]?.length !== 2 || server.seen.values[0]?.length !== 2)
        return delta
      const chains = { ids: claimed.ids, values: [server.chains.values[0]!.slice(-1)] }
      return { ...delta, seen: claimed, chains, state: type.since(server.state, server.state, gap) }
    }
    expect(() => answersAreExact(setFixture as never, forgetful, 500)).toThrow(/Property failed/)
  })
})

interface Growing {
  readonly name: string
  readonly type: AnyCrdt
  add(edit: never, i: number): void
}

const growing = <T extends AnyCrdt>(name: string, type: T, add: (edit: Edit<T>, i: number) => void): Growing => ({
  name,
  type,
  add,
})

const Row = struct({ title: lwwRegister(''), likes: pnCounter() })
const collections = [
  growing('addWinsSet', addWinsSet<string>(), (set, i) => set.add(`item${i}`)),
  growing('removeWinsSet', removeWinsSet<string>(), (set, i) => set.add(`item${i}`)),
  growing('lwwMap', lwwMap<number>(), (map, i) => map.set(`item${i}`, i)),
  growing('mvMap', mvMap<number>(), (map, i) => map.set(`item${i}`, i)),
  growing('orMap of structs', orMap(Row), (map, i) => map.at(`item${i}`).title.set(`title ${i}`)),
  growing('orMap with onConflict', orMap(Row, { onConflict: 'keep' }), (map, i) => {
    map.at(`item${i}`).title.set(`title ${i}`)
    map.at(`item${i}`).likes.increment()
  }),
  growing('list of structs', list(Row), (rows, i) => rows.push().title.set(`title ${i}`)),
  growing('movableList', movableList<number>(), (items, i) => items.push(i)),
  growing('movableList of structs', movableList(Row), (rows, i) => rows.push().title.set(`title ${i}`)),
  growing('tree', tree(lwwRegister('')), (nodes, i) => nodes.at(nodes.create(null)).set(`title ${i}`)),
  growing('richText', richText({ bold: {} }), (body, i) => body.insert(0, `${i * i},`)),
  growing('struct', struct({ note: text(), tags: Tags, owner: register(''), likes: pnCounter() }), (doc, i) => {
    doc.note.insert(0, `${i}`)
    doc.tags.add(`item${i}`)
    if (i === 0) doc.owner.set('ann')
    if (i === 300) doc.likes.increment()
  }),
]

function filled({ type, add }: Growing): Replica<AnyCrdt> {
  return change(type, replica(type, 'ann'), edit => {
    for (let i = 0; i < 300; i++) add(edit as never, i)
  })[0]
}

describe.each(collections.map(each => [each.name, each] as const))('%s', slow, (_, collection) => {
  const { type, add } = collection

  test('a client that lacks additions of two writers receives only those', () => {
    const client = filled(collection)
    const [ann, first] = change(type, client, edit => add(edit as never, 300))
    const [bob, second] = change(type, replica(type, 'bob', ann), edit => add(edit as never, 301))
    const [ahead] = change(type, replica(type, 'eve', client), edit => add(edit as never, 302))
    const { kind, delta } = changesSince(type, loaded(type, bob), ahead.seen)
    const lacking = merge(type, first, second)
    expect([kind, runsOf(delta.seen)]).toEqual(['delta', runsOf(lacking.seen)])
    expect(encode(type, delta).length).toBeLessThanOrEqual(encode(type, lacking).length)
    expect(hexOf(type, merge(type, ahead, delta))).toBe(hexOf(type, merge(type, ahead, bob)))
  })
})

describe('a set of 1,000 items', () => {
  const { version: client } = line(tags => {
    for (let i = 0; i < 1000; i++) tags.add(`item${i}`)
  })

  test('sends the one item that a client lacks', () => {
    const [server] = change(Tags, client, tags => tags.add('milk'))
    expect(tagsOf(changesSince(Tags, loaded(Tags, server), client.seen).delta)).toEqual(['milk'])
  })

  test('sends no old item if the client lacks both a write and its removal', () => {
    const [added] = change(Tags, client, tags => ['milk', 'tea'].map(tags.add))
    const [server] = change(Tags, added, tags => tags.remove('milk'))
    expect(tagsOf(changesSince(Tags, loaded(Tags, server), client.seen).delta)).toEqual(['tea'])
  })

  test("sends one item after earlier removals if it is a writer's first change", () => {
    const [shorter] = change(Tags, client, tags => tags.remove('item5'))
    const [server, added] = change(Tags, replica(Tags, 'request', shorter), tags => tags.add('milk'))
    expect(hexOf(Tags, changesSince(Tags, loaded(Tags, server), shorter.seen).delta)).toBe(hexOf(Tags, added))
  })

  test('does not lose a removal that shares a change with an addition', () => {
    const [server] = change(Tags, replica(Tags, 'request', client), tags => {
      tags.remove('item5')
      tags.add('milk')
    })
    const synced = merge(Tags, client, changesSince(Tags, loaded(Tags, server), client.seen).delta)
    expect(tagsOf(synced)).toEqual(tagsOf(server))
  })

  test('sends only the changes since a removed write, not those before it', () => {
    const [added] = change(Tags, replica(Tags, 'bob', client), tags => tags.add('milk'))
    const [server] = change(Tags, replica(Tags, 'eve', added), tags => tags.remove('milk'))
    const { delta } = changesSince(Tags, loaded(Tags, server), added.seen)
    expect(runsOf(delta.seen)).toEqual({ bob: [1, 1], eve: [1, 1] })
    expect(view(Tags, merge(Tags, added, delta)).has('milk')).toBe(false)
  })

  test('sends just the removal if it is among the saved deltas, and ignores deltas that the replica lacks', () => {
    const [server, removal] = change(Tags, client, tags => tags.remove('item5'))
    const [, foreign] = change(Tags, replica(Tags, 'eve'), tags => tags.add('jam'))
    const recent = [overWire(Tags, removal), merge(Tags, removal, foreign)]
    expect(hexOf(Tags, changesSince(Tags, loaded(Tags, server), client.seen, recent).delta)).toBe(hexOf(Tags, removal))
  })
})

test('a counter sends only the rows that changed', () => {
  const Likes = pnCounter()
  const twice = (from: Delta<typeof Likes>, id: string) =>
    change(Likes, replica(Likes, id, from), likes => [1, 2].map(by => likes.increment(by)))[0]
  let client = replica(Likes, 'first')
  for (let i = 0; i < 50; i++) client = twice(client, `writer${i}`)
  const [server] = change(Likes, client, likes => likes.increment())
  const { delta } = changesSince(Likes, loaded(Likes, server), client.seen)
  expect([delta.state.ids, countDots(delta.seen)]).toEqual([['writer49'], 1])
})

test('a set without dots needs saved deltas', () => {
  const Ids = growOnlySet<number>()
  const [client] = change(Ids, replica(Ids, 'ann'), ids => ids.add(1))
  const [server, added] = change(Ids, client, ids => ids.add(2))
  expect(changesSince(Ids, loaded(Ids, server), client.seen).kind).toBe('state')
  expect([...view(Ids, changesSince(Ids, loaded(Ids, server), client.seen, [added]).delta)]).toEqual([2])
})

test.each([
  undefined,
  null,
  { ann: 1 },
  { ids: ['ann'], values: [] },
  { ids: ['ann'] },
  { ids: [1], values: [[1, 1]] },
  { ids: [''], values: [[1, 1]] },
  { ids: ['ann'], values: [1] },
  { ids: ['ann'], values: [[1]] },
  { ids: ['ann'], values: [[2, 1]] },
  { ids: ['ann'], values: [[0, 1]] },
  { ids: ['ann'], values: [['1', '2']] },
  { ids: ['ann'], values: [[1, 3, 3, 4]] },
  {
    ids: ['bob', 'ann'],
    values: [
      [1, 1],
      [1, 1],
    ],
  },
])('the context %j is refused', seen => {
  expect(() => changesSince(Tags, replica(Tags, 'ann'), seen as never)).toThrow(/expected the `seen` of a replica/)
})

test.each<[string, AnyCrdt, unknown[]]>([
  ['overwritten values', Row, [{ title: 'a' }, { title: 'b' }, { likes: 1 }]],
  ['cleared counters', orMap(pnCounter()), [{ a: 1, b: 1 }, { b: 1 }, { a: 2, b: 1 }]],
  ['edited and hidden rows', orMap(pnCounter(), { onConflict: 'keep' }), [{ a: 1 }, { a: 2 }, { a: 3 }, {}]],
  ['deleted text', struct({ note: text(), tags: Tags }), [{ note: 'abc' }, { note: 'c' }, { tags: ['x'] }]],
  ['deleted list rows', list(lwwRegister('')), [['a', 'b'], ['a', 'c'], ['c']]],
  ['moved items', movableList(), [[1, 2], [2, 1], [1]]],
])('a loaded replica with %s brings each earlier version up to date', (_, type, values) => {
  const versions = [replica(type, 'empty')]
  for (const [i, value] of values.entries())
    versions.push(reconcile(type, replica(type, `w${i}`, versions[i]), value)[0])
  versions.forEach((version, i) => {
    const server = loaded(type, version)
    for (const client of versions.slice(0, i))
      expect(hexOf(type, merge(type, client, changesSince(type, server, client.seen).delta))).toBe(hexOf(type, server))
  })
})

describe('a short history', () => {
  const script = <T extends AnyCrdt>(type: T, ...steps: ((edit: Edit<T>) => unknown)[]) => ({ type, steps })
  const [keep, Note] = [{ onConflict: 'keep' } as const, struct({ note: text(), tags: Tags })]
  const Rich = struct({ body: richText({ bold: {} }), tags: Tags })
  const scripts: Record<string, { readonly type: AnyCrdt; readonly steps: readonly ((edit: never) => unknown)[] }> = {
    registers: script(
      Row,
      r => r.title.set('a'),
      r => r.likes.increment(),
      r => r.title.set('b'),
      r => r.likes.increment(),
    ),
    counters: script(
      orMap(pnCounter()),
      m => m.at('a').increment(),
      m => m.at('b').increment(),
      m => m.delete('a'),
      m => m.at('c').increment(),
    ),
    'kept rows': script(
      orMap(Tags, keep),
      m => m.at('a').add('x'),
      m => m.at('a').add('y'),
      m => m.at('a').add('z'),
      m => m.at('a').remove('y'),
      m => m.delete('a'),
    ),
    text: script(
      Note,
      d => d.note.insert(0, 'abcd'),
      d => d.tags.add('x'),
      d => d.note.delete(1, 2),
      d => d.tags.remove('x'),
      d => d.note.insert(1, 'e'),
    ),
    'rich text': script(
      Rich,
      d => d.body.insert(0, 'abcd'),
      d => d.body.delete(1, 1),
      d => d.tags.add('x'),
      d => d.tags.remove('x'),
    ),
    'list rows': script(
      list(Row),
      l => l.push().title.set('a'),
      l => l.push().title.set('b'),
      l => l.at(1).title.set('c'),
      l => l.delete(0, 1),
      l => l.push(),
    ),
    'moved items': script(
      movableList<number>(),
      l => [l.push(1), l.push(2)],
      l => l.push(3),
      l => l.move(0, 1),
      l => l.delete(0, 1),
    ),
  }

  test.each(Object.entries(scripts))(
    'of %s gives each earlier version an exact join of changes',
    (_, { type, steps }) => {
      const empty = replica(type, 'empty')
      for (const isAlone of [true, false]) {
        const versions = [empty]
        const deltas: Delta<AnyCrdt>[] = []
        for (const [i, step] of steps.entries()) {
          const [version, delta] = change(
            type,
            isAlone ? versions[i]! : replica(type, `w${i}`, versions[i]),
            step as never,
          )
          deltas.push(delta)
          const server = loaded(type, version)
          for (const client of versions.slice(1)) {
            const answer = changesSince(type, server, client.seen).delta
            const claimed = deltas.filter(each => !contextsDisjoint(each.seen, answer.seen))
            const joined = claimed.reduce((all, each) => merge(type, all, each), empty)
            expect(toJson(type, merge(type, empty, answer)).state).toEqual(toJson(type, joined).state)
            expect(contextLeq(version.seen, merge(type, client, answer).seen)).toBe(true)
          }
          versions.push(version)
        }
      }
    },
  )

  const Mixed = struct({ note: text(), body: richText({}), rows: list(Row), likes: pnCounter(), tags: Tags })
  type Step = (doc: Edit<typeof Mixed>) => unknown
  const tag: Step = doc => doc.tags.add('new')

  test.each<[string, Step[]]>([
    ['deleted text', [doc => doc.note.insert(0, 'abcdef'), doc => doc.note.delete(2, 2), doc => doc.note.delete(0, 1)]],
    ['deleted rich text', [doc => doc.body.insert(0, 'abcdef'), doc => doc.body.delete(2, 2)]],
    ['edited list rows', [doc => [doc.rows.push(), doc.rows.push()], doc => doc.rows.at(1).title.set('a')]],
    ['a count', [doc => doc.likes.increment()]],
  ])('with %s removes nothing, so only the missing change is sent', (_, steps) => {
    const client = steps.reduce((version, step) => change(Mixed, version, step)[0], replica(Mixed, 'ann'))
    const [more] = change(Mixed, client, doc => doc.tags.add('more'))
    const [server] = change(Mixed, more, tag)
    expect(changesSince(Mixed, loaded(Mixed, server), client.seen).delta.seen).toEqual(
      subtractContexts(server.seen, client.seen),
    )
  })

  test.each([
    [8, 'delta'],
    [9, 'state'],
  ])('with a removal, and then the first changes of %i writers, is answered with a %s', (writers, kind) => {
    const { version: client } = line(
      tags => ['a', 'b'].map(tags.add),
      tags => tags.remove('a'),
    )
    let server = client
    for (let i = 0; i < writers; i++) [server] = change(Tags, replica(Tags, `w${i}`, server), tags => tags.add(`${i}`))
    expect(changesSince(Tags, loaded(Tags, server), client.seen).kind).toBe(kind)
  })
})
