// Long uploads on lines with a finite bandwidth, in virtual time.
// @module-tag slow

import { causal, eventual, lwwMap, lwwRegister, tree } from 'meldkit'
import { rulesOf, type Store } from 'meldkit/store'
import { expect, test } from 'vitest'
import { type Story, story } from '../../protocol/outbox/stories'
import type { Line, Peer } from '../../support/world/network'

const schema = { rows: eventual(lwwMap<Uint8Array>()), later: causal(lwwMap<Uint8Array>()) }
type Rows = Store<typeof schema>

/** Returns a line that carries so many bytes per millisecond, and counts them. It is cut at first. */
function narrow(w: Story, up: number, down = up, line: Line = w.at.line()) {
  const bytes = { up: 0, down: 0 }
  const pipe = (direction: 'up' | 'down', rate: number, deliver: (frame: Uint8Array) => void) => {
    let freeMs = 0
    return (frame: Uint8Array): void => {
      const copy = frame.slice()
      bytes[direction] += copy.length
      freeMs = Math.max(freeMs, w.now()) + copy.length / rate
      w.after(Math.ceil(freeMs) - w.now(), () => deliver(copy))
    }
  }
  const transport: Peer['transport'] = process => {
    const inner = line.transport(process)
    return {
      ...inner,
      start: host =>
        inner.start({
          ...host,
          connected(end) {
            const handlers = host.connected({ ...end, send: pipe('up', up, end.send) })
            return {
              closed: (reason, code) => handlers.closed(reason, code),
              frame: pipe('down', down, frame => process.isAlive() && handlers.frame(frame)),
            }
          },
        }),
    }
  }
  line.cut()
  return { ...line, transport, bytes }
}

/** Makes `count` changes. Each writes two rows that cannot be compressed, with `bytes` in all. */
function write(field: Rows['rows' | 'later'], count: number, bytes: number, prefix = 'k'): void {
  let seed = prefix.charCodeAt(0) + count
  const noise = () =>
    new Uint8Array(bytes / 2).map(() => {
      seed = (seed * 48271) % 2147483647
      return seed >> 9
    })
  for (let i = 0; i < count; i++)
    field.change(rows => {
      rows.set(`${prefix}${i}a`, noise())
      rows.set(`${prefix}${i}b`, noise())
    })
}

const pendingIn = (store: Rows): number => store.status().server.pending

test(
  'offline work of both classes travels once, and is not echoed',
  story(true, async w => {
    const server = await w.serve(schema)
    const bob = await w.open(schema, { peers: [w.at.line()] })
    const line = narrow(w, 4)
    const ann = await w.open(schema, { peers: [line] })
    write(ann.rows, 100, 2000)
    write(ann.later, 10, 20_000)
    line.heal()
    for (let i = 0; i < 11; i++) {
      write(bob.rows, 1, 2, `bob${i}`)
      await w.pass(10_000)
    }
    expect([pendingIn(ann), ann.rows.value.size, bob.rows.value.size, bob.later.value.size]).toEqual([0, 222, 222, 20])
    expect(line.bytes.up).toBeLessThan(420_000)
    expect(line.bytes.down).toBeLessThan(20_000)
    for (const store of [ann, server]) expect((await w.wait(store.synced())).kind).toBe('ok')
  }),
)

test(
  'whole changes of one large page stay accepted, in order, although each connection ends in a crash',
  story(true, async w => {
    const server = await w.serve(schema)
    const line = narrow(w, 20)
    const options = { peers: [line], disk: w.disk() }
    let ann = await w.open(schema, options)
    write(ann.later, 100, 3000)
    await w.pass(100)
    line.heal()
    for (const least of [60, 120, 180, 200]) {
      await w.pass(6000)
      const { value } = server.later
      expect(value.size).toBeGreaterThanOrEqual(least)
      for (let i = 0; i < value.size / 2; i++) expect(value.has(`k${i}a`) && value.has(`k${i}b`)).toBe(true)
      w.crash(ann)
      ann = await w.open(schema, options)
      expect(ann.later.value.size).toBe(200)
    }
    expect(pendingIn(ann)).toBe(0)
  }),
)

test.each(['one huge change', 'an import', 'a repair', 'an upload to an edge without its server'])(
  '%s continues after each break',
  story(true, async (w, kind: string) => {
    const above = w.address().line()
    let server = await (kind.includes('edge')
      ? w.open(schema, { replica: 'edge', peers: [w.at, above], authorize: () => ({ write: true }), disk: w.disk() })
      : w.serve(schema))
    const line = narrow(w, 20)
    const ann = await w.open(schema, { peers: [line] })
    if (kind === 'one huge change') write(ann.rows, 1, 400_000)
    else if (kind === 'an import') {
      const other = await w.open(schema)
      write(other.rows, 100, 4000)
      ann.import(other.export())
    } else write(ann.rows, 100, 4000)
    if (kind === 'a repair') {
      line.heal()
      await w.pass(30_000)
      line.cut()
      w.crash(server)
      server = await w.serve(schema)
    }
    for (let i = 0; i < 6; i++) {
      line.heal()
      await w.pass(6000)
      line.cut()
    }
    expect([pendingIn(ann), server.rows.value.size]).toEqual([0, kind === 'one huge change' ? 2 : 200])
  }),
)

test(
  'changes whose confirmation waits behind a download are not uploaded again',
  story(true, async w => {
    const server = await w.serve(schema)
    write(server.rows, 30, 100_000, 's')
    const line = narrow(w, 100)
    const ann = await w.open(schema, { peers: [line] })
    write(ann.rows, 15, 10_000)
    line.heal()
    await w.pass(15_000)
    expect([pendingIn(ann), server.rows.value.size]).toEqual([15, 90])
    line.cut()
    line.heal()
    await w.pass(60_000)
    expect([pendingIn(ann), ann.rows.value.size]).toEqual([0, 90])
    expect(line.bytes.up).toBeLessThan(200_000)
  }),
)

test(
  'a rejection in every part repeats only the first window',
  story(true, async w => {
    const rules = rulesOf(schema, {
      rows: ({ after }) => ([...after.keys()].some(key => key.endsWith('5a')) ? 'No.' : true),
    })
    const server = await w.serve(schema, { rules })
    const line = narrow(w, 20)
    const ann = await w.open(schema, { peers: [line] })
    write(ann.rows, 150, 4000)
    line.heal()
    await w.pass(90_000)
    expect([pendingIn(ann), w.rejections.length, server.rows.value.size, ann.rows.value.size]).toEqual([
      0, 15, 270, 270,
    ])
    expect(line.bytes.up).toBeLessThan(850_000)
  }),
)

test(
  'an upload with a forbidden change finishes although no connection carries a join and its repetition',
  story(true, async w => {
    await w.serve(schema, { rules: rulesOf(schema, { rows: ({ after }) => !after.has('k0a') || 'No.' }) })
    const line = narrow(w, 20, 1000)
    const ann = await w.open(schema, { peers: [line] })
    write(ann.rows, 60, 4000)
    for (let i = 0; i < 10; i++) {
      line.heal()
      await w.pass(4000)
      line.cut()
    }
    expect([pendingIn(ann), w.rejections.length]).toEqual([0, 1])
  }),
)

test.each(['node', 'parent'] as const)(
  'an edit after a rejected move is accepted, although another user has deleted its %s meanwhile',
  story(true, async (w, deleted: 'node' | 'parent') => {
    const outline = { nodes: eventual(tree(lwwRegister(''))), locked: eventual(lwwRegister('')) }
    const server = await w.serve(outline, { rules: rulesOf(outline, { locked: () => 'No.' }) })
    const ids = { parent: '', node: '' }
    server.nodes.change(nodes => {
      ids.parent = nodes.create(null)
      ids.node = nodes.create(ids.parent)
    })
    const line = w.at.line()
    const ann = await w.open(outline, { peers: [line] })
    await w.pass(100)
    line.cut()
    server.nodes.change(nodes => nodes.delete(ids[deleted]))
    await w.pass(100)
    const move = ann.transaction('eventual', ({ nodes, locked }) => {
      nodes.move(ids.node, null)
      locked.set('no')
    })
    const edit = ann.nodes.change(nodes => nodes.at(ids.node).set('edited'))
    line.heal()
    expect([await w.reached(move), await w.reached(edit)]).toEqual(['failed', 'ok'])
    expect(ann.nodes.value).toEqual(server.nodes.value)
  }),
)
