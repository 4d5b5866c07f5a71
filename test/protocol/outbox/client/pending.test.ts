// An application can show which changes wait for the server, and `close()` delivers or reports them.

import { causal, eventual, lwwMap, pnCounter, text } from 'meldkit'
import { pendingChanges, rulesOf, type Store } from 'meldkit/store'
import { describe, expect, test } from 'vitest'
import { byDepth, slow } from '../../../support/depth'
import { type Story, story, transports, variants } from '../stories'

const serverOf = (store: Pick<Store<object>, 'status'>) => {
  const { isConnected, pending } = store.status().server
  return [isConnected, pending]
}

describe.each(variants)('%s', slow, (_, of, schema, hasRoles) => {
  const rules = rulesOf(schema, { tags: ({ after }) => !after.has('bad') || 'No bad tags' })

  test(
    'the status counts the changes that the server lacks, also after an offline reload',
    story(hasRoles, async w => {
      await w.serve(schema, { rules })
      const [line, disk] = [w.at.line(), w.disk()]
      let ann = await w.open(schema, { disk, peers: [line] })
      await w.reached(ann.total.change(total => total.increment()))
      expect(serverOf(ann)).toEqual([true, 0])
      line.cut()
      ann.note.change(note => note.insert(0, 'many dots, one change'))
      ann.tags.change(tags => tags.add('bad'))
      ann.transaction(of, ({ total, cells }) => {
        total.increment()
        cells.set('a', 1)
      })
      await w.pass(100)
      expect(serverOf(ann)).toEqual([false, 3])
      await w.close(ann)
      ann = await w.open(schema, { disk, peers: [line] })
      expect(serverOf(ann)).toEqual([false, 3])
      line.heal()
      await w.pass(3000)
      expect([serverOf(ann), pendingChanges(ann)]).toEqual([[true, 0], []])
      line.cut()
      await w.close(ann)
      expect(serverOf(await w.open(schema, { disk, peers: [line] }))).toEqual([false, 0])
    }),
  )

  test(
    'a status listener receives each change of the connection and the count',
    story(hasRoles, async w => {
      await w.serve(schema)
      const line = w.at.line()
      const ann = await w.open(schema, { peers: [line] })
      await w.wait(ann.synced())
      let last = serverOf(ann)
      ann.subscribeStatus(({ server }) => {
        last = [server.isConnected, server.pending]
      })
      const edit = () => ann.total.change(total => total.increment())
      const received = []
      for (const step of [line.cut, edit, edit, line.heal]) {
        step()
        await w.pass(2000)
        received.push(last.join(' '))
      }
      expect(received).toEqual(['false 0', 'false 1', 'false 2', 'true 0'])
    }),
  )

  test(
    'another tab counts as a server only while it reaches one',
    story(hasRoles, async w => {
      const server = await w.serve(schema)
      const [line, tabs] = [w.at.line(), w.channel()]
      const [near, far] = [await w.open(schema, { peers: [tabs, line] }), await w.open(schema, { peers: [tabs] })]
      await w.pass(1000)
      expect(serverOf(far)).toEqual([true, 0])
      line.cut()
      await w.pass(100)
      const { operation } = far.total.change(total => total.increment())
      await w.pass(1000)
      for (const tab of [near, far]) {
        expect(serverOf(tab)).toEqual([false, 1])
        expect(pendingChanges(tab)).toMatchObject([{ operation, fields: ['total'] }])
        expect((await w.wait(tab.synced({ deadline: '5s' }))).kind).not.toBe('ok')
      }
      line.heal()
      expect((await w.wait(far.synced({ deadline: '5s' }))).kind).toBe('ok')
      expect(server.total.value).toBe(1)
      await w.pass(1000)
      for (const tab of [near, far]) expect(serverOf(tab)).toEqual([true, 0])
    }),
  )

  test(
    'synced() waits for the verdicts on the changes from before a reload',
    story(hasRoles, async w => {
      const server = await w.serve(schema, { rules })
      const [line, disk] = [w.at.line(), w.disk()]
      let ann = await w.open(schema, { disk, peers: [line] })
      await w.wait(ann.synced())
      line.cut()
      ann.tags.change(tags => tags.add('bad'))
      ann.tags.change(tags => tags.add('good'))
      await w.close(ann)
      ann = await w.open(schema, { disk, peers: [line] })
      expect((await w.wait(ann.synced({ deadline: '5s' }))).kind).not.toBe('ok')
      line.latencyMs = 900
      line.heal()
      expect((await w.wait(ann.synced({ deadline: '60s' }))).kind).toBe('ok')
      expect([[...server.tags.value], [...ann.tags.value], serverOf(ann)]).toEqual([['good'], ['good'], [true, 0]])
    }),
  )
})

const mixed = { cells: eventual(lwwMap<number>()), total: eventual(pnCounter()), note: causal(text()) }

describe('pendingChanges', () => {
  test(
    'lists the ids, fields and times of both guarantees in order, also after a reload',
    story(true, async w => {
      const disk = w.disk()
      const start = () => w.open(mixed, { disk, peers: [w.at.line()] })
      const ann = await start()
      const both = () =>
        ann.transaction('eventual', ({ cells, total }) => {
          cells.set('a', 1)
          total.increment()
        })
      const edits = [
        [['note'], () => ann.note.change(note => note.insert(0, 'hello'))],
        [['cells', 'total'], both],
        [['note'], () => ann.note.change(note => note.delete(0, 2))],
        [['cells'], () => ann.cells.change(cells => cells.delete('a'))],
      ] as const
      const { clock } = w.process('observer')
      const expected = []
      for (const [fields, edit] of edits) {
        await w.pass(60_000)
        expected.push({ operation: edit().operation, fields, timeMs: clock.wallMs() })
      }
      expect(pendingChanges(ann)).toEqual(expected)
      await w.close(ann)
      await w.pass(60_000)
      expect(pendingChanges(await start())).toEqual(expected)
    }),
  )

  test(
    'lists more than a page of changes, before and after a reload',
    slow,
    story(true, async w => {
      const disk = w.disk()
      const start = () => w.open(mixed, { disk, peers: [w.at.line()] })
      let ann = await start()
      const operations = []
      for (let i = 0; i < 1100; i++) {
        operations.push(ann.cells.change(cells => cells.set(`row ${i % 10}`, i)).operation)
        if (i % 300 === 0) await w.pass(1000)
      }
      const listed = pendingChanges(ann)
      expect(listed.map(({ operation }) => operation)).toEqual(operations)
      await w.close(ann)
      ann = await start()
      expect([pendingChanges(ann), serverOf(ann)]).toEqual([listed, [false, 1100]])
      await w.serve(mixed)
      await w.wait(ann.synced())
      expect([pendingChanges(ann), serverOf(ann)]).toEqual([[], [true, 0]])
    }),
  )

  test(
    'is empty on a server, and throws for a value that is no store',
    story(true, async w => {
      const server = await w.serve(mixed)
      server.total.change(total => total.increment())
      expect([pendingChanges(server), server.status().server.pending]).toEqual([[], 0])
      for (const value of [undefined, {}])
        expect(() => pendingChanges(value as never)).toThrow(/pendingChanges: expected an open store/)
    }),
  )
})

/** Closes a store, and returns false if that takes more virtual time than `ms`. */
function closesWithin(w: Story, store: Store<typeof mixed>, ms: number): Promise<boolean> {
  let isClosed = false
  void store.close().then(() => {
    isClosed = true
  })
  return w.until(() => isClosed, ms)
}

describe.each(transports.slice(0, byDepth(1, 2, 2)))('close(), %s', slow, (_, hasRoles) => {
  const rows = 2500
  const importRows = ({ cells }: Store<typeof mixed>, perChange: number): void => {
    for (let first = 0; first < rows; first += perChange)
      cells.change(edit => {
        for (let row = first; row < first + perChange; row++) edit.set(`row ${row}`, row)
      })
  }

  test(
    'delivers the rows of a client with a storage, which then has nothing pending',
    story(hasRoles, async w => {
      const server = await w.serve(mixed)
      const [line, disk] = [w.at.line(), w.disk()]
      const script = await w.open(mixed, { disk, peers: [line] })
      await w.wait(script.synced())
      importRows(script, 2)
      await w.close(script)
      expect(server.cells.value.size).toBe(rows)
      line.cut()
      expect(serverOf(await w.open(mixed, { disk, peers: [line] }))).toEqual([false, 0])
    }),
  )

  test(
    'saves the rows of an offline client without waiting, and the next start delivers them',
    story(hasRoles, async w => {
      const disk = w.disk()
      const script = await w.open(mixed, { disk, peers: [w.at.line()] })
      importRows(script, 2)
      expect(await closesWithin(w, script, 1000)).toBe(true)
      const server = await w.serve(mixed)
      await w.wait((await w.open(mixed, { disk, peers: [w.at.line()] })).synced())
      expect(server.cells.value.size).toBe(rows)
    }),
  )

  test.each(['offline', 'cut off while it closes', 'too slow'])(
    'reports the rows of a client without a storage that is %s, and its export has them',
    story(hasRoles, async (w, fault: string) => {
      const server = await w.serve(mixed)
      const line = w.at.line()
      const script = await w.open(mixed, { peers: [line] })
      await w.wait(script.synced())
      line.latencyMs = 20_000
      if (fault === 'offline') line.cut()
      if (fault === 'cut off while it closes') w.after(500, line.cut)
      await w.pass(100)
      importRows(script, 100)
      expect(await closesWithin(w, script, 4000)).toBe(true)
      expect(w.errors.splice(0).map(String)).toEqual([expect.stringMatching(/server/)])
      line.cut()
      server.import(script.export())
      expect(server.cells.value.size).toBe(rows)
    }),
  )

  test(
    'passes a rejection to onRejected, and delivers the rows behind it',
    story(hasRoles, async w => {
      const server = await w.serve(mixed, {
        rules: rulesOf(mixed, { cells: ({ after }) => !after.has('bad') || 'No' }),
      })
      const script = await w.open(mixed, { peers: [w.at.line()] })
      await w.wait(script.synced())
      script.cells.change(cells => cells.set('bad', 0))
      importRows(script, 100)
      await w.close(script)
      expect([server.cells.value.size, w.rejections.map(({ reason }) => reason)]).toEqual([rows, ['No']])
    }),
  )
})

test(
  'close() delivers or reports the rows of a script that did not wait for its connection',
  story(true, async w => {
    const server = await w.serve(mixed)
    const script = await w.open(mixed, { peers: [w.at.line()] })
    script.cells.change(cells => cells.set('row', 1))
    await w.close(script)
    expect(server.cells.value.size + w.errors.splice(0).length).toBe(1)
  }),
)
