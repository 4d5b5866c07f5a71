// A client has the only copy of a private row. Whatever lies between it and the server, that copy is never erased
// in silence.
// @module-tag slow

import { randomBytes } from 'node:crypto'
import type { Rejection } from 'meldkit/store'
import { expect, test } from 'vitest'
import { authorize, keysOf, rules, type Shop, schema } from '../../partial-sync/stories'
import { type Story, story } from '../stories'

const serving = { rules, authorize }
const trusted = () => ({ write: true, members: true, forward: true })

/** Each starts servers without data. Clients reach them at `w.at`. */
const topologies: Record<string, (w: Story) => Promise<Shop[]>> = {
  'one server': async w => [await w.serve(schema, serving)],
  async 'two members'(w) {
    const [between, members] = [w.channel(), ['server', 'second']]
    const admit: typeof authorize = (line, peer) => (members.includes(peer.name) ? trusted() : authorize(line, peer))
    return [
      await w.serve(schema, { rules, authorize: admit, members, peers: [w.at, between] }),
      await w.serve(schema, { rules, authorize: admit, members, peers: [between], replica: 'second' }),
    ]
  },
  async 'an edge server'(w) {
    const central = w.address()
    return [
      await w.serve(schema, { rules, authorize: trusted, peers: [central] }),
      await w.open(schema, { ...serving, replica: 'edge', disk: w.disk(), peers: [w.at, central.line()] }),
    ]
  },
  'a relay': async w => [await w.serve(schema, { ...serving, relay: w.relay().line() })],
}

test.each(
  Object.keys(topologies).flatMap(name => [
    [name, 'a socket'],
    [name, 'another tab'],
  ]),
)(
  'with %s, a client behind %s returns its row or reports it',
  story(true, async (w, name: string, path: string) => {
    const old = await topologies[name]!(w)
    const reports: Rejection[] = []
    const tabs = w.channel()
    const openTab = () => path === 'another tab' && w.open(schema, { replica: 'ann:2', peers: [tabs, w.at.line()] })
    const tab = await openTab()
    const ann = await w.open(schema, {
      replica: 'ann:1',
      peers: [tab ? tabs : w.at.line()],
      onRejected: each => void reports.push(each),
    })
    await w.pass(2000)
    ann.orders.change(orders => orders.set('only', { owner: 'ann', item: 'tea' }))
    await w.pass(10_000)
    expect(keysOf(old[0]!.orders.value)).toEqual(['only'])
    for (const store of tab ? [tab, ...old] : old) w.crash(store)

    const [server] = await topologies[name]!(w)
    await openTab()
    await w.pass(180_000)
    const reported = reports.flatMap(({ rows }) => (rows ? keysOf(rows) : []))
    expect([...keysOf(server!.orders.value), ...reported]).toEqual(['only'])
    expect(ann.orders.value).toEqual(server!.orders.value)
  }),
)

test(
  'a client returns 400 kB of rows on a slow line that breaks every 20 s',
  story(true, async w => {
    const old = await w.serve(schema, serving)
    const line = w.at.line()
    const ann = await w.open(schema, { replica: 'ann', peers: [line] })
    for (let row = 0; row < 400; row++)
      ann.orders.change(orders => orders.set(`${row}`, { owner: 'ann', item: randomBytes(750).toString('base64') }))
    await w.pass(10_000)
    w.crash(old)
    line.capacity = { up: 8000, down: 8000, hiddenBytes: 0, breakMs: 20_000 }
    const server = await w.serve(schema, serving)
    ann.tags.change(tags => tags.add('later'))
    await w.pass(180_000)
    expect([server.orders.value.size, ann.orders.value.size, server.tags.value.size]).toEqual([400, 400, 1])
  }),
)
