// How a client applies patches, and tracks its stale and lost rows.

import { encode } from 'meldkit'
import { describe, expect, test } from 'vitest'
import { fieldSet, noFields } from '../../../src/protocol/base/field-set'
import { setClass, setFollower, setOutbox, syncedOf } from '../../../src/protocol/kernel/outbox-context'
import { staleHashOf } from '../../../src/protocol/kernel/row-hooks'
import { versionOfCells } from '../../../src/protocol/partial-sync/fields'
import { findLostRows, reportStillLost } from '../../../src/protocol/partial-sync/lost-rows'
import { receivePortion, updateRows } from '../../../src/protocol/partial-sync/receive'
import { staleRowsAfter } from '../../../src/protocol/partial-sync/stale-rows'
import { filtersOf, rowId, setCache } from '../../../src/protocol/partial-sync/state'
import { emptyOutbox, joinOf } from '../../../src/protocol/state/pages'
import type { PatchEnd, PatchPortion } from '../../../src/protocol/wire/row-messages'
import { dots, first, losing, openSource, someRows } from '../outbox/open-step'
import { cells, client, endOf, map, none, of, type Rows, rowsIn, stateOf, type, writer } from './rows-step'

function following() {
  const step = client()
  const { context, settings } = step
  const write = writer('server')
  step.sync(1)
  setOutbox(context, { upstream: 'server' })
  return {
    ...step,
    send(rows: Rows, end?: Partial<PatchEnd>, more: Partial<PatchPortion> = {}) {
      const { delta } = write(rows)
      const bytes = encode(type, versionOfCells(type, { ...delta, seen: none }, []))
      const portion = {
        kind: 'patch',
        of,
        round: 1,
        rows: Object.keys(rows).length > 0 ? encode(type, delta) : bytes,
        end: end && endOf(end),
        ...more,
      }
      receivePortion(context, settings, 'server', portion as PatchPortion)
    },
    update: () => updateRows(context, settings, of),
    held: () => rowsIn(context.rows[of].table),
  }
}
type Client = ReturnType<typeof following>

describe('a patch', () => {
  test('takes effect after its last portion, the handshake and the changes that it needs, before later ones', () => {
    const step = following()
    const patches = () => [step.update(), step.context.rows.patches.length][1]
    step.send({ a: 1 })
    step.send({ b: 1 }, {})
    expect([patches(), step.update()]).toEqual([1, false])
    step.syncWith('server')
    step.send({ c: 1 }, { needs: dots(1) })
    step.send({ d: 1 }, {})
    step.send({ e: 1 })
    expect([patches(), step.held()]).toEqual([3, { a: 1, b: 1 }])
    step.confirm({ ...first, delta: { ...first.delta, state: type.bottom } })
    expect([patches(), rowsIn(step.follower().shown.state)]).toEqual([1, { a: 1, b: 1, c: 1, d: 1 }])
  })

  test('of an earlier handshake is ignored or dropped, and one that cannot be read ends the connection', () => {
    const step = following()
    step.send({ a: 1 }, {}, { round: 0 })
    step.send({ a: 1 }, {}, { rows: new Uint8Array(2) })
    expect([step.context.rows.patches, step.effects('disconnect')]).toMatchObject([[], [{ peer: 'server' }]])
    step.send({ a: 1 })
    step.sync(2)
    step.send({ b: 1 }, undefined, { round: 2 })
    step.update()
    expect(step.context.rows.patches).toMatchObject([{ round: 2, portions: { length: 1 } }])
  })

  test('is dropped in the step in which its sync ends, also after the last update of the rows', () => {
    const step = following()
    step.send({ a: 1 })
    step.update()
    const before = stateOf(step.context)
    step.sync(2, false)
    step.part.afterEvent(step.context, before)
    expect(step.context.rows.patches).toEqual([])
  })

  test('that was made for an earlier handshake waits for a current one', () => {
    const step = following()
    step.syncWith('server')
    step.update()
    setCache(step.context, of, {
      progress: { from: 'server', round: 1, id: 1, count: 0, outdated: 1, pause: undefined },
    })
    step.send({ a: 1 }, {})
    expect(step.update()).toBe(false)
    step.send({ b: 1 }, {})
    expect([step.update(), step.held()]).toEqual([true, { a: 1, b: 1 }])
  })
})

test('imported rows move from confirmed state to the cache, also on disk', () => {
  const step = following()
  step.confirm(first)
  step.update()
  expect([step.held(), rowsIn(syncedOf(step.context, of).state)]).toEqual([{ a: 1 }, {}])
  expect(step.context[of].disk.writing).toMatchObject({ seen: dots(1), state: type.bottom })
})

test('a filter is incomplete after it has lost a row of another tab, whose confirmed state was not taken', () => {
  const step = following()
  const loaded = filtersOf([cells()])
  setCache(step.context, of, { position: 1 })
  const { state } = writer('server')({ a: 1 }).delta
  updateRows(step.context, step.settings, of, { table: [state[0]], loaded, position: 2 })
  expect([step.held(), step.context.rows[of].loaded.size]).toEqual([{}, 0])
})

test.each(['stored', 'offered'])('the %s cache stays whole if only its confirmed state was taken', taken => {
  const step = following()
  const loaded = filtersOf([cells()])
  const write = writer('server')
  const old = write({ a: 1 })
  step.confirm(old)
  const usable = { table: [old.delta.state[0]], loaded, position: 1 }
  const dropped = { table: [write({ a: 2 }).delta.state[0]], loaded, position: 2 }
  const [own, offered] = taken === 'stored' ? [usable, dropped] : [dropped, usable]
  setCache(step.context, of, own)
  updateRows(step.context, step.settings, of, offered)
  expect([step.held(), step.context.rows[of]]).toMatchObject([{ a: 1 }, { loaded, position: 1 }])
})

test('a kept row leaves in the step in which the end of a reset rejects its change', () => {
  const step = following()
  const { context } = step
  step.confirm(first)
  step.update()
  setCache(context, of, { kept: new Map([[rowId(map, 'a'), [map, 'a']]]) })
  setFollower(context, of, { reset: { old: syncedOf(context, of) } as never })
  const before = stateOf(context)
  setFollower(context, of, { reset: undefined, outbox: emptyOutbox(1) })
  step.part.afterEvent(context, before)
  expect([step.held(), context.rows[of].kept.size]).toEqual([{}, 0])
})

describe('the stale rows', () => {
  const before = { dots: dots(5), keyHashes: [7] }
  const fromTab = (step: Client) => step.add('server', { path: ['top'] }, {}, { source: openSource })
  const fromEdge = (step: Client) =>
    step.add(
      'server',
      { decides: true, lacks: { eventual: noFields, causal: fieldSet([someRows]) } },
      { isDialed: true },
      { source: openSource },
    )
  const staleAfter = ({ context }: Client, isLive: boolean, keys: string[] = []) =>
    staleRowsAfter(
      {
        context,
        of,
        maps: [map],
        table: [first.delta.state[0]],
        kept: new Map(keys.map(key => [key, [map, key] as const])),
      },
      isLive,
    )
  const changed = { dots: dots(5), keyHashes: [7, staleHashOf('a')] }

  test.each<[string, (step: Client) => unknown, boolean, object]>([
    ['are reset by a server', () => {}, true, { dots: dots(9), keyHashes: [] }],
    ['stay while a patch is due', () => {}, false, before],
    ['include the rows from a tab', fromTab, true, changed],
    ['include the rows from an edge server that has only some', fromEdge, true, changed],
    ['include the rows that change before the first patch', step => step.sync(2), true, changed],
    [
      'do not include an unchanged row',
      step => [fromTab(step), setCache(step.context, of, { table: [first.delta.state[0]] })],
      true,
      before,
    ],
  ])('%s', (_, prepare, isLive, expected) => {
    const step = following()
    setCache(step.context, of, { stale: before, round: 1 })
    setClass(step.context, of, { ledger: losing(9) })
    prepare(step)
    const stale = staleAfter(step, isLive)
    expect([stale, stale === before]).toEqual([expected, expected === before])
  })

  test('note the changes that arrive without their rows, and stand for all rows above 4,096', () => {
    const step = following()
    expect(staleAfter(step, false)).toBeUndefined()
    step.confirm(first)
    setCache(step.context, of, {
      round: 1,
      stale: { dots: none, keyHashes: Array.from({ length: 4096 }, (_, at) => at) },
    })
    expect([staleAfter(step, false)?.dots, staleAfter(step, false, ['kept'])]).toEqual([dots(1), undefined])
  })
})

test.each([true, false])(
  'lost rows are reported at once if they are own, and else later unless they are restored (%s)',
  isRestored => {
    const step = following()
    const { context, settings } = step
    const [own, theirs] = [writer('client#1')({ a: 1 }), writer('bob')({ b: 2 })]
    const version = joinOf(type, [own, theirs, writer('cy')({ c: 3 })])
    const lose = ({ delta }: typeof own, field = 'cells') =>
      findLostRows(context, settings, of, version, [{ dots: delta.seen, reason: 'No.', data: [field] }])
    const reports = () =>
      step.take().flatMap(effect => (effect.kind === 'rejected' ? [[effect.peer, [...effect.rows!]]] : []))
    lose(own, 'other')
    lose(own)
    expect([step.timers(), reports()]).toEqual([{}, [['server', [['a', 1]]]]])
    lose(theirs)
    expect([step.timers(), reports()]).toEqual([{ 'rows lost': 30_000 }, []])
    if (isRestored) step.confirm(theirs)
    for (const _ of [1, 2]) reportStillLost(context)
    expect(reports()).toEqual(isRestored ? [] : [['server', [['b', 2]]]])
  },
)
