// The inspector's readings of calls, rejections and fields, on scripted stores.

import { causal, eventual, lwwMap, pnCounter, text } from 'meldkit'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { rangeContext } from '../../src/clocks/causal-context'
import type { ReplicaId } from '../../src/clocks/replica-id'
import { failed, ok, operationId, unknown } from '../../src/core/base/outcome'
import { champSet, emptyChamp } from '../../src/core/collections/champ'
import { changeSources } from '../../src/inspect/changes'
import { fieldsIn } from '../../src/inspect/fields'
import { outcomesOf } from '../../src/inspect/outcomes'
import { firstOf, pendingCallsIn, pendingChangesIn } from '../../src/inspect/pending'
import { openWithParts } from '../../src/store/open'
import type { AnyEdit } from '../protocol/outbox/stories'
import { fakeClock } from '../runtime/fake-clock'
import { microtasks } from '../runtime/microtasks'
import { naming } from '../support/naming'

const matching = (...facts: [string, ...string[]]) => expect.stringMatching(naming(...facts))

describe('outcomes', () => {
  function followed() {
    const state = {
      outbox: { eventual: { reasons: [] as object[] }, causal: { reasons: [] } },
      calls: undefined as unknown,
    }
    const plan = { fields: [{ name: 'old', label: 'stock' }] }
    const context: AnyEdit = { plan, clock: fakeClock(), refusals: { rejected() {} }, state: () => state }
    const [outcomes, lines] = [outcomesOf(context), [] as string[]]
    outcomes.listeners.add(event => lines.push(event.text))
    /** Each call is at the position of its number, unless it names another. */
    function setCalls(...calls: { id: number; position?: number; result?: object; ask?: object }[]) {
      let [entries, positions] = [emptyChamp<number, object>(), emptyChamp<string, number>()]
      for (const { id, position = id, result, ask } of calls) {
        const own = { mode: 'run', action: 'add', args: id, operation: `ann/${id}`, ...ask }
        entries = champSet(entries, position, { position, result, timeMs: id, ask: own })
        positions = champSet(positions, own.operation, position)
      }
      state.calls = { entries, positions, unfinished: 0, oldest: 0, end: 200 }
      outcomes.update()
      return lines.splice(0)
    }
    return { state, context, outcomes, lines, setCalls }
  }

  test('of calls are logged once and in order, with the arguments that they had', () => {
    const { setCalls, context } = followed()
    const started = [{ id: 33 }, { id: 2 }, { id: 3 }, { id: 4 }, { id: 5, ask: { mode: 'look' } }]
    expect(setCalls(...started)).toEqual([2, 3, 4, 33].map(id => `called add(${id})`))
    const ended = [
      { id: 2, result: { kind: 'ok' }, ask: { args: undefined } },
      { id: 3, result: { kind: 'unknown', value: 'Lost.' } },
      { id: 4, position: 6 },
      started[4]!,
      { id: 7, result: { kind: 'failed', value: 'No.' } },
    ]
    expect(setCalls(...ended)).toEqual([
      matching('gave up', 'add(33)'),
      matching('finished', 'add(2)'),
      matching('failed', 'add(3)', 'may have run', 'Lost.'),
      matching('failed', 'add(7) (No.)'),
    ])
    expect(pendingCallsIn(context)).toEqual({
      count: 1,
      first: [{ kind: 'call', subject: 'add(4)', operation: 'ann/4', timeMs: 4 }],
    })
    expect([setCalls(...ended), setCalls(...ended.slice(2))]).toEqual([[], []])
  })

  test('of updates are pending until they end, however they do', async () => {
    const { context, outcomes, lines } = followed()
    const replies = [ok({ result: 1 }), ok({ result: null }), failed('No.'), unknown(operationId('a', 1), 'Lost.')]
    for (const reply of replies) context.onUpdate('stock', Promise.resolve(reply))
    context.onUpdate('members', Promise.resolve(ok({ result: null })))
    context.onUpdate('stock', Promise.reject(new Error('closed')))
    expect(outcomes.updates.size).toBe(6)
    await microtasks()
    expect([outcomes.updates.size, lines]).toEqual([
      0,
      [matching('finished'), matching('threw'), matching('(No.)'), matching('may have run'), matching('finished')],
    ])
  })

  test('of changes are logged once, and have their content and time only while the log is followed', () => {
    const { state, context, outcomes, lines } = followed()
    const reason = (counter: number, data: string[]) => ({
      dots: rangeContext('ann#2' as ReplicaId, counter, counter),
      data,
      reason: 'No.',
    })
    const report = (counter: number, more = {}) => {
      const change = { operation: `ann#2/${counter}`, before: { stock: 1 }, after: { stock: 2 } }
      context.refusals.rejected({ data: ['stock'], reason: 'No.', change, ...more })
    }
    report(1)
    report(9, { call: {} })
    for (let i = 0; i < 2; i++) {
      state.outbox.eventual.reasons = [reason(1, ['old']), reason(2, ['old']), reason(3, [])]
      outcomes.update()
    }
    outcomes.listeners.clear()
    report(4)
    expect([lines.length, [...outcomes.rejections.values()].map(({ subject, timeMs }) => [subject, timeMs])]).toEqual([
      3,
      [
        ['stock: 1 → 2', 1_000_000],
        ['stock', 1_000_000],
        ['eventual data', 1_000_000],
        ['stock', undefined],
      ],
    ])
  })
})

describe('a client without a connection', () => {
  const schema = { rows: eventual(lwwMap<number>()), likes: eventual(pnCounter()), note: causal(text()) }
  async function client(replica = 'ann') {
    const clock = fakeClock()
    const peers = [{ label: 'net', role: 'client' as const, start: async () => async () => {} }]
    const { store, context } = await openWithParts(schema, { replica, clock, peers, onError() {} })
    onTestFinished(() => store.close())
    return { store: store as AnyEdit, context, clock }
  }
  const set = (keys: string) => (rows: AnyEdit) => [...keys].map(key => rows.set(key, 1))

  test('lists its pending changes by time, with up to three rows each', async () => {
    const { store, context, clock } = await client()
    const { operation } = store.note.change((note: AnyEdit) => note.insert(0, 'ab'))
    clock.forward(5)
    for (const keys of ['abc', 'defgh']) store.rows.change(set(keys))
    store.likes.change((likes: AnyEdit) => likes.increment())
    expect(pendingChangesIn(context)).toMatchObject([
      { subject: 'note', operation, timeMs: 1_000_000 },
      { subject: expect.stringMatching(/^(rows\.\w, ){2}rows\.\w$/), timeMs: 1_000_005 },
      { subject: expect.stringMatching(/^(rows\.\w, ){3}2 more$/) },
      { subject: 'likes' },
    ])
    expect([firstOf('abc', 2), pendingCallsIn(context)]).toEqual([['a', 'b'], { count: 0, first: [] }])
  })

  test.each<[object, string, string]>([
    [{}, 'local', 'In memory.'],
    [{ server: { isConnected: true }, readOnly: ['likes'] }, 'unsynced', 'Read-only.'],
    [{ peers: { tab: { isConnected: true } } }, 'local', 'In memory.'],
    [{ data: { likes: { needsUpgrade: true } } }, 'local', 'newer program'],
  ])('with the status %j shows a field as %s', async (more, freshness, fact) => {
    const { context } = await client()
    const likes = fieldsIn(context, { ...context.status(), ...more }).find(({ name }) => name === 'likes')
    expect(likes).toMatchObject({ freshness, detail: matching(fact) })
  })

  test('attributes a row that is loaded or reverted only by its dots', async () => {
    const [ann, bob] = [await client(), await client('bob')]
    const before = ann.context.state()
    ann.store.rows.change(set('a'))
    bob.store.rows.change(set('b'))
    const [own, loaded] = [ann.context.state(), bob.context.state()]
    const textsFor = (from: object, to: object) => {
      const state = vi.fn().mockReturnValue(from)
      const sources = changeSources({ plan: ann.context.plan, state } as never)
      state.mockReturnValue(to)
      return sources.flatMap(source => source()).map(event => event.text)
    }
    expect(textsFor(own, loaded).sort()).toEqual([matching('bob added rows.b'), matching('rows.a was reverted')])
    expect(textsFor(own, before)).toEqual([matching('rows.a was reverted')])
  })
})
