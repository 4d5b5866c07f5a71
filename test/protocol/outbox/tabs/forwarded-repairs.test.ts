// @module-tag slow

import { addWinsSet, eventual, lwwMap } from 'meldkit'
import { rulesOf } from 'meldkit/store'
import { expect, test } from 'vitest'
import { story } from '../stories'

const schema = { tags: eventual(addWinsSet<string>()), notes: eventual(lwwMap<string>()) }

const faults = [
  ['the connection breaks', 100],
  ['the server crashes', 100],
  ['the server crashes', 700],
  ['the server crashes', 1300],
  ['the forwarding tab crashes', 100],
] as const

test.each([1, 2, 3].flatMap(hops => faults.map(fault => [hops, ...fault] as const)))(
  'a tab %d hops from a socket keeps the only copy of a note if %s after %d ms',
  story(true, async (w, hops: number, fault: string, afterMs: number) => {
    const old = await w.serve(schema)
    const [tabs, bobsLine, bobsDisk] = [w.channel(), w.at.line(), w.disk()]
    const ofInner = { disk: w.disk(), peers: [tabs] }
    const closed = await w.open(schema, ofInner)
    const outer = await w.open(schema, { peers: [tabs, w.at.line()] })
    bobsLine.cut()
    const bob = await w.open(schema, { disk: bobsDisk, peers: [bobsLine] })
    await w.reached(
      bob.tags.change(tags => tags.add('x')),
      'saved',
    )
    const withPendingTag = bobsDisk.copy()
    bobsLine.heal()
    old.notes.change(notes => notes.set('n', 'the only copy'))
    await w.pass(5000)
    for (const store of [old, outer, bob, closed]) w.crash(store)

    // The new server rejects Bob's tag, so the two tabs cannot merge their states.
    const options = { disk: w.disk(), rules: rulesOf(schema, { tags: () => 'No tags' }) }
    let server = await w.serve(schema, options)
    await w.open(schema, { disk: withPendingTag, peers: [bobsLine] })
    const line = w.at.line()
    const chain = [tabs, ...Array.from({ length: hops - 1 }, () => w.channel(200))]
    for (let hop = 1; hop < hops; hop++) await w.open(schema, { peers: chain.slice(hop - 1, hop + 1) })
    const peers = [chain.at(-1)!, line]
    const forwarding = await w.open(schema, { peers })
    await w.pass(5000)
    bobsLine.cut()
    line.latencyMs = 500
    options.disk.delayMs = 5000
    // After a reload, its repair is its whole state.
    const inner = await w.open(schema, ofInner)
    await w.pass(afterMs)
    line.cut()
    if (fault === 'the server crashes') {
      w.crash(server)
      server = await w.serve(schema, options)
    } else if (fault === 'the forwarding tab crashes') {
      w.crash(forwarding)
      await w.open(schema, { peers })
    }
    line.heal()
    await w.pass(120_000)
    expect([inner.notes.value.size, server.notes.value.size, inner.tags.value.size]).toEqual([1, 1, 0])
  }),
)
