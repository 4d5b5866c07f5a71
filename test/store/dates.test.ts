// Dates as values of a store: under every guarantee, on the disk, in exports, actions, feeds and undo.

import { isDeepStrictEqual } from 'node:util'
import { causal, eventual, list, lwwMap, lwwRegister, presence, quorum, register, strong, weak } from 'meldkit'
import { editing, undoOf } from 'meldkit/edit'
import { memoryEngine } from 'meldkit/engine/memory'
import { memoryStorage } from 'meldkit/storage/memory'
import { action, actionsOf, callsOf, type Store } from 'meldkit/store'
import { expect, test } from 'vitest'
import { z } from 'zod'
import { network } from '../protocol/partial-sync/support'
import { feedTable } from '../rooms/feeds/feed-table'
import { serve } from '../rooms/support'
import { slow } from '../support/depth'
import { until } from './support'

const [early, late] = [new Date('1969-07-20T20:17:00Z'), new Date('2030-05-06T12:00:00.001Z')]
const schema = {
  events: eventual(lwwMap<{ readonly at: Date }>()),
  log: causal(list<Date>()),
  due: eventual(lwwRegister(early)),
  here: weak(presence<{ since: Date }>()),
  opens: strong(register<Date | null>(null)),
  holds: strong(lwwMap<Date>()),
  seen: quorum(register(early)),
  visits: quorum(lwwMap<Date>()),
}

test.each(['members', 'an engine'])('fields of every guarantee hold dates, with strong ones on %s', slow, async how => {
  const [net, engine, storage] = [network(schema), memoryEngine(), memoryStorage()]
  const options = () => (how === 'members' ? {} : { engine: { strong: engine.strong() } })
  const [first, ann] = [await net.open('server', { storage, ...options() }), await net.open('ann', options())]
  ann.events.change(events => events.set('a', { at: late }))
  ann.log.change(log => log.push(early, late))
  ann.here.change(here => here.set({ since: late }))
  await ann.opens.update(() => early)
  await ann.opens.update(before => new Date(Number(before) + 1))
  const held = await ann.holds.change(holds => {
    holds.set('a', late)
    return { until: late }
  })
  expect(held).toMatchObject({ kind: 'ok', value: { until: late } })
  await ann.seen.write(late)
  await ann.visits.change(visits => visits.set('a', late))
  await ann.synced()
  await until(() => first.here.value.size > 0)
  expect([...first.here.value.values()]).toStrictEqual([{ since: late }])
  const copy = await network(schema).open('copy')
  copy.import(first.export())
  await first.close()
  const server = await net.open('server', { storage, ...options() })
  for (const store of [server, copy])
    expect([store.events.value.get('a'), ...store.log.value]).toStrictEqual([{ at: late }, early, late])
  expect(await server.opens.read()).toMatchObject({ value: new Date(+early + 1) })
  expect(await server.seen.read()).toMatchObject({ value: late })
  for (const read of [await server.holds.read(), await server.visits.read()])
    expect(read.kind === 'ok' && read.value.get('a')).toStrictEqual(late)
})

test('an action takes and returns dates', async () => {
  const actions = actionsOf(schema)({
    hold: action(z.object({ from: z.date() }), ({ edit }, { from }) => {
      edit.holds.set('a', from)
      return { until: new Date(+from + 1) }
    }),
  })
  const net = network(schema)
  await net.open('server', { actions })
  const calls = callsOf<typeof actions>(await net.open('ann'))
  expect(await calls.hold({ from: late })).toStrictEqual({ kind: 'ok', value: { until: new Date(+late + 1) } })
  await expect(calls.hold({ from: new Date('soon') })).rejects.toThrow('Cannot save an invalid Date in `from`')
})

test('a feed receives a row whose date is all that changed', async () => {
  const { feed, rowsOf } = feedTable<typeof schema>(['events'])
  const { server } = await serve({ feeds: { sql: feed as never } }, schema as never)
  const room = (await server.open('a')) as unknown as Store<typeof schema>
  for (const at of [early, late]) {
    room.events.change(events => events.set('e', { at }))
    await until(() => isDeepStrictEqual(rowsOf('a'), { 'events/e': { at } }))
  }
})

test('a changed date is a difference and a step of undo', async () => {
  const store = await network(schema).open('server')
  const [due, history] = [editing(store.due), undoOf(store, ['due'])]
  const before = due.version
  due.reconcile(late)
  expect(due.differencesSince(before)).toStrictEqual([{ kind: 'set', path: [], before: early, after: late }])
  history.undo()
  expect(due.value).toStrictEqual(early)
})
