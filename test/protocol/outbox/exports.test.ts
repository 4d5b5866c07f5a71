// Exports and backups keep pending changes pending, and rejected changes rejected.

import { DecodeError } from 'meldkit'
import { pendingChanges, rulesOf } from 'meldkit/store'
import { describe, expect, test } from 'vitest'
import { slow } from '../../support/depth'
import { type Story, story, variants } from './stories'

describe.each(variants.filter(([, , , hasRoles]) => hasRoles))('%s', (_, of, schema) => {
  const rules = rulesOf(schema, {
    total: ({ after }) => after < 100 || 'Too much',
    note: ({ after }) => !after.includes('#') || 'No hashes',
  })
  const shown = ({ note, total }: { note: { value: string }; total: { value: number } }) => [note.value, total.value]
  const [unsettled, settled] = [
    ['a#b', 203],
    ['ab', 3],
  ]

  /** Leaves Ann offline with an accepted change, a rejected one, and four pending ones, of which two are forbidden. */
  async function offline(w: Story) {
    const [line, disk] = [w.at.line(), w.disk()]
    const server = await w.serve(schema, { rules })
    const reported: unknown[] = []
    const ann = await w.open(schema, {
      name: 'ann',
      disk,
      peers: [line],
      onRejected: ({ change }) => reported.push(change?.operation),
    })
    const accepted = ann.transaction(of, ({ note, total }) => {
      note.insert(0, 'a')
      total.increment()
    })
    const rejected = ann.total.change(total => total.increment(500))
    expect([await w.reached(accepted), await w.reached(rejected)]).toEqual(['ok', 'failed'])
    await w.pass(2000)
    line.cut()
    const pending = [
      ann.note.change(note => note.insert(1, '#')),
      ann.total.change(total => total.increment(200)),
      ann.note.change(note => note.insert(2, 'b')),
      ann.total.change(total => total.increment(2)),
    ]
    await w.pass(100)
    reported.length = 0
    const operations = [accepted, rejected, ...pending].map(({ operation }) => operation!)
    return { server, ann, line, operations, reported, bytes: ann.export() }
  }
  const verdicts = ['ok', 'failed', 'failed', 'failed', 'ok', 'ok']

  async function expectAll(w: Story, stores: readonly Parameters<typeof shown>[0][], values: unknown[]): Promise<void> {
    await w.pass(5000)
    expect(stores.map(shown)).toEqual(stores.map(() => values))
  }

  describe('an export with pending changes', () => {
    test(
      'has version 3, and gives an offline store the same values, pending changes and bytes, also twice',
      slow,
      story(true, async w => {
        const { ann, line, bytes } = await offline(w)
        expect([...bytes.subarray(0, 3)]).toEqual([0x4d, 0x58, 3])
        const disk = w.disk()
        let copy = await w.open(schema, { disk, peers: [line] })
        for (const step of ['import', 'import', 'reload', 'import']) {
          if (step === 'import') copy.import(bytes)
          else {
            await w.close(copy)
            copy = await w.open(schema, { disk, peers: [line] })
          }
          expect([shown(copy), pendingChanges(copy), copy.export()]).toEqual([unsettled, pendingChanges(ann), bytes])
        }
      }),
    )

    test(
      'changes nothing in the store that made it',
      slow,
      story(true, async w => {
        const { ann, bytes } = await offline(w)
        ann.import(bytes)
        expect([ann.export(), ann.status().server.pending]).toEqual([bytes, 4])
      }),
    )

    test.each(['before', 'after'])(
      'gets a verdict for each change if a client imports it %s it connects, and the author returns later',
      slow,
      story(true, async (w, when: string) => {
        const { server, ann, line, bytes, operations } = await offline(w)
        const ben = await w.open(schema, { name: 'ben', peers: [w.at.line()] })
        if (when === 'after') await w.wait(ben.synced())
        ben.import(bytes)
        await expectAll(w, [server, ben], settled)
        line.heal()
        await expectAll(w, [server, ben, ann], settled)
        for (const [i, operation] of operations.entries())
          expect(await w.reached(ann.receipt(operation))).toBe(verdicts[i])
        expect([ann, ben].map(store => store.status().server.pending)).toEqual([0, 0])
      }),
    )

    test(
      'counts once if a tab imports it beside its author',
      slow,
      story(true, async w => {
        const { server, line, ann, bytes } = await offline(w)
        const tabs = w.channel()
        const tab = (name: string) => w.open(schema, { name, peers: [tabs, line] })
        const [one, two] = [await tab('one'), await tab('two')]
        await w.pass(500)
        one.import(bytes)
        await expectAll(w, [one, two], unsettled)
        expect(pendingChanges(two)).toEqual(pendingChanges(ann))
        two.import(bytes)
        line.heal()
        await expectAll(w, [server, ann, one, two], settled)
      }),
    )

    test(
      'counts once if the server imports it, whose own changes pass no rules',
      slow,
      story(true, async w => {
        const { server, ann, line, bytes, operations, reported } = await offline(w)
        const ben = await w.open(schema, { name: 'ben', peers: [w.at.line()] })
        await w.wait(ben.synced())
        server.import(bytes)
        server.import(bytes)
        line.heal()
        await expectAll(w, [server, ann, ben], unsettled)
        for (const operation of operations.slice(2)) expect(await w.reached(ann.receipt(operation))).toBe('ok')
        expect(reported).toEqual([])
      }),
    )

    test.each(['author', 'server', 'synced client', 'new client'] as const)(
      'has no effect on the %s once its changes are decided',
      slow,
      story(true, async (w, importer: string) => {
        const { server, ann, line, bytes } = await offline(w)
        line.heal()
        await expectAll(w, [server, ann], settled)
        const ben = await w.open(schema, { name: 'ben', peers: [w.at.line()] })
        if (importer !== 'new client') await w.wait(ben.synced())
        const store = importer === 'author' ? ann : importer === 'server' ? server : ben
        store.import(bytes)
        if (importer !== 'new client') expect(shown(store)).toEqual(settled)
        await expectAll(w, [server, ann, ben], settled)
        expect(await w.reached(ben.total.change(total => total.increment()))).toBe('ok')
        expect([ann, ben].map(client => client.status().server.pending)).toEqual([0, 0])
      }),
    )

    test.each([
      ['before', ''],
      ['after', ''],
      ['after', 'c'],
    ])(
      'is settled by a later export of the server that is imported %s it, and adds the text "%s"',
      slow,
      story(true, async (w, when: string, added: string) => {
        const { server, ann, line, bytes } = await offline(w)
        line.heal()
        await expectAll(w, [server, ann], settled)
        line.cut()
        server.note.change(note => note.insert(2, added))
        const copy = await w.open(schema, { peers: [line] })
        for (const each of when === 'before' ? [server.export(), bytes] : [bytes, server.export()]) copy.import(each)
        const imported = [shown(copy), pendingChanges(copy).length]
        line.heal()
        await expectAll(w, [server, ann, copy], [`ab${added}`, 3])
        expect(imported).toEqual([[`ab${added}`, 3], 0])
      }),
    )

    test(
      'gives its offline author the right receipts and rejections if the verdicts arrive in an export of the server',
      slow,
      story(true, async w => {
        const { server, ann, line, bytes, operations, reported } = await offline(w)
        const ben = await w.open(schema, { name: 'ben', peers: [w.at.line()] })
        ben.import(bytes)
        await expectAll(w, [server], settled)
        server.note.change(note => note.insert(2, 'c'))
        ann.import(server.export())
        expect(await w.reached(ann.receipt(operations[2]!))).not.toBe('ok')
        line.heal()
        await expectAll(w, [server, ann], ['abc', 3])
        for (const [i, operation] of operations.entries())
          expect(await w.reached(ann.receipt(operation))).toBe(verdicts[i])
        expect(reported).toEqual(operations.slice(2, 4))
      }),
    )

    test(
      'has version 1 and all shown values without field names',
      story(true, async w => {
        const bytes = (await offline(w)).ann.export({ fieldNames: false })
        const copy = await w.open(schema)
        copy.import(bytes)
        expect([bytes[2], shown(copy)]).toEqual([1, unsettled])
      }),
    )

    test(
      'throws a DecodeError and changes nothing if a byte is changed, missing or added',
      slow,
      story(true, async w => {
        const { line, bytes } = await offline(w)
        const copy = await w.open(schema, { peers: [line] })
        const before = copy.export()
        const damaged = [...bytes.keys()].flatMap(at => [
          bytes.slice(0, at),
          bytes.with(at, bytes[at]! ^ (1 << (at % 8))),
        ])
        for (const each of [...damaged, Uint8Array.of(...bytes, 0)])
          expect(() => copy.import(each)).toThrow(DecodeError)
        expect(() => copy.import(bytes.with(2, 4))).toThrow(/version 1, 2 or 3 of an export/)
        expect([copy.export(), pendingChanges(copy)]).toEqual([before, []])
      }),
    )
  })

  test(
    'a new server that imports the export of the old one keeps its verdicts',
    slow,
    story(true, async w => {
      const { server, ann, line, operations } = await offline(w)
      const early = w.disk()
      await w.wait(ann.backup(early.storage(w.process('backup'))))
      line.heal()
      await expectAll(w, [server, ann], settled)
      await w.close(ann)
      await w.close(server)
      // Without rules, only the ledger rejects a change.
      const next = await w.serve(schema)
      next.import(server.export())
      const again = await w.open(schema, { disk: early, peers: [line] })
      await expectAll(w, [next, again], settled)
      for (const [i, operation] of operations.entries())
        expect(await w.reached(again.receipt(operation))).toBe(verdicts[i])
    }),
  )

  describe('a backup', () => {
    async function backupOf(w: Story, store: { backup(storage: never): Promise<unknown> }) {
      const disk = w.disk()
      await w.wait(store.backup(disk.storage(w.process('backup')) as never))
      return disk
    }

    test.each(['before', 'after'])(
      'of a client keeps its outbox, which counts once if it connects %s the original',
      slow,
      story(true, async (w, when: string) => {
        const { server, ann, line, operations } = await offline(w)
        const own = w.at.line()
        own.cut()
        const copy = await w.open(schema, { disk: await backupOf(w, ann), peers: [own] })
        expect([shown(copy), pendingChanges(copy)]).toEqual([unsettled, pendingChanges(ann)])
        for (const each of when === 'before' ? [own, line] : [line, own]) {
          each.heal()
          await expectAll(w, [server], settled)
        }
        await expectAll(w, [ann, copy], settled)
        for (const [i, operation] of operations.entries())
          expect(await w.reached(copy.receipt(operation))).toBe(verdicts[i])
      }),
    )

    test(
      'of a client keeps an outbox of several pages',
      slow,
      story(true, async w => {
        const ann = await w.open(schema, { peers: [w.at.line()] })
        for (let i = 0; i < 1050; i++) ann.note.change(note => note.insert(i, i === 500 ? '#' : 'x'))
        const copy = await w.open(schema, { disk: await backupOf(w, ann), peers: [w.at.line()] })
        w.crash(ann)
        expect(copy.status().server.pending).toBe(1050)
        await expectAll(w, [await w.serve(schema, { rules }), copy], ['x'.repeat(1049), 0])
      }),
    )

    test(
      'of a server keeps its verdicts',
      slow,
      story(true, async w => {
        const { server, ann, line } = await offline(w)
        const early = await backupOf(w, ann)
        line.heal()
        await expectAll(w, [server, ann], settled)
        const disk = await backupOf(w, server)
        await w.close(server)
        // Without rules, only the ledger rejects a change.
        const restored = await w.serve(schema, { disk })
        await expectAll(w, [restored, ann, await w.open(schema, { disk: early, peers: [line] })], settled)
      }),
    )

    test(
      'of a client can replace its server, and then its pending changes are final',
      story(true, async w => {
        const { server, ann, line } = await offline(w)
        await w.close(server)
        const restored = await w.serve(schema, { disk: await backupOf(w, ann) })
        line.heal()
        await expectAll(w, [restored, ann], unsettled)
        expect(ann.status().server).toEqual({ isConnected: true, pending: 0 })
      }),
    )
  })
})
