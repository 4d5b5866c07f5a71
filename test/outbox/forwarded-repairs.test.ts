import { addWinsSet, eventual, lwwMap } from 'meldkit'
import { rulesOf } from 'meldkit/store'
import { expect, test } from 'vitest'
import { story } from './stories'

const schema = { tags: eventual(addWinsSet<string>()), notes: eventual(lwwMap<string>()) }

test.each([
  ['the connection breaks', 100],
  ['the server crashes', 100],
  ['the server crashes', 700],
  ['the server crashes', 1300],
  ['the forwarding tab crashes', 100],
])(
  'a tab without a socket keeps the only copy of a note if %s after %d ms',
  story(true, async (w, fault: string, afterMs: number) => {
    const old = await w.serve(schema)
    const [tabs, bobsLine, bobsDisk] = [w.channel(), w.at.line(), w.disk()]
    const inner = await w.open(schema, { name: 'inner', peers: [tabs] })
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
    for (const store of [old, outer, bob]) w.crash(store)
    tabs.cut('inner')

    // The new server rejects Bob's tag, so the two tabs cannot merge their states.
    const options = { disk: w.disk(), rules: rulesOf(schema, { tags: () => 'No tags' }) }
    let server = await w.serve(schema, options)
    await w.open(schema, { disk: withPendingTag, peers: [bobsLine] })
    const line = w.at.line()
    const forwarding = await w.open(schema, { peers: [tabs, line] })
    await w.pass(5000)
    bobsLine.cut()
    line.latencyMs = 500
    options.disk.delayMs = 5000
    tabs.heal('inner')
    await w.pass(afterMs)
    line.cut()
    if (fault === 'the server crashes') {
      w.crash(server)
      server = await w.serve(schema, options)
    } else if (fault === 'the forwarding tab crashes') {
      w.crash(forwarding)
      await w.open(schema, { peers: [tabs, line] })
    }
    line.heal()
    await w.pass(120_000)
    expect([inner.notes.value.size, server.notes.value.size, inner.tags.value.size]).toEqual([1, 1, 0])
  }),
)
