// A damaged record of the outbox or the ledger is reported. The rest opens, and the store keeps syncing.
// @module-tag slow

import { rulesOf } from 'meldkit/store'
import { describe, expect, test } from 'vitest'
import type { Disk } from '../../support/world/disk'
import { type Story, story, variants } from '../outbox/stories'

/** Flips a bit in one of the records whose keys match a pattern, and returns its key. */
async function damage(w: Story, disk: Disk, pattern: string, index = 0): Promise<string> {
  const session = await disk.storage(w.process('damage')).open()
  if (!('records' in session)) throw new Error('The disk is locked.')
  const [key, bytes] = [...session.records].filter(([key]) => key.match(pattern))[index]!
  session.closeNow!([{ key, value: bytes.with(-1, bytes.at(-1)! ^ 1) }])
  await w.pass(10)
  return key
}

describe.each(variants.filter(([, , , hasRoles]) => hasRoles))('%s', (_, of, schema) => {
  const rules = rulesOf(schema, { tags: ({ after }) => !after.has('bad') || 'No bad tags' })
  const tagsOf = ({ tags }: { tags: { value: ReadonlySet<string> } }) => [...tags.value].sort().join(' ')

  /** Leaves the disk of a client with an accepted change, a rejected one, and three pending ones in a record each. */
  async function stored(w: Story) {
    const [line, disk, serverDisk] = [w.at.line(), w.disk(), w.disk()]
    const server = await w.serve(schema, { rules, disk: serverDisk })
    const start = () => w.open(schema, { disk, peers: [line] })
    const ann = await start()
    const operations = []
    for (const tag of ['0', 'bad', '1', '2', '3']) {
      if (tag === '1') line.cut()
      operations.push(ann.tags.change(tags => tags.add(tag)).operation!)
      await w.pass(2000)
    }
    await w.close(ann)
    return { server, serverDisk, line, disk, start, operations }
  }

  test.each([0, 1, 2])(
    'outbox record %i loses its change and the causal ones after it, and nothing else',
    story(true, async (w, index: number) => {
      const { server, line, disk, start, operations } = await stored(w)
      const key = await damage(w, disk, `${of}/outbox/`, index)
      let ann = await start()
      const isCausal = (of as string) === 'causal'
      const kept = ['0', '1', '2', '3'].filter((_, i) => (isCausal ? i <= index : i !== index + 1)).join(' ')
      expect([ann.status().damaged[0], tagsOf(ann)]).toEqual([key, kept])
      line.heal()
      expect(await w.reached(ann.tags.change(tags => tags.add('new')))).toBe('ok')
      expect(await w.reached(ann.receipt(operations[index + 2]!))).not.toBe('ok')
      expect([server, ann].map(tagsOf)).toEqual([`${kept} new`, `${kept} new`])
      await w.close(ann)
      ann = await start()
      expect((await w.wait(ann.synced({ deadline: '10s' }))).kind).toBe('ok')
      expect([ann.status().damaged, ann.status().server.pending, tagsOf(ann)]).toEqual([[], 0, `${kept} new`])
    }),
  )

  test(
    "the server restores a client's damaged ledger, and no receipt is wrong",
    story(true, async w => {
      const { server, line, disk, start, operations } = await stored(w)
      const key = await damage(w, disk, `${of}/ledger`)
      let ann = await start()
      expect([ann.status().damaged, tagsOf(ann)]).toEqual([[key], '0 1 2 3'])
      expect(await w.reached(ann.receipt(operations[1]!))).not.toBe('ok')
      line.heal()
      await w.pass(5000)
      expect([server, ann].map(tagsOf)).toEqual(['0 1 2 3', '0 1 2 3'])
      for (const [i, operation] of operations.entries())
        expect(await w.reached(ann.receipt(operation))).toBe(i === 1 ? 'failed' : 'ok')
      await w.close(ann)
      ann = await start()
      expect(ann.status().damaged).toEqual([])
    }),
  )

  test(
    'a server with a damaged ledger keeps its data, and the receipt of a rejected change does not become ok',
    story(true, async w => {
      const { server, serverDisk, line, start, operations } = await stored(w)
      await w.close(server)
      const key = await damage(w, serverDisk, `${of}/ledger`)
      const again = await w.serve(schema, { rules, disk: serverDisk })
      expect([again.status().damaged, tagsOf(again)]).toEqual([[key], '0'])
      line.heal()
      const ann = await start()
      await w.pass(5000)
      expect([again, ann].map(tagsOf)).toEqual(['0 1 2 3', '0 1 2 3'])
      expect(await w.reached(ann.receipt(operations[1]!))).not.toBe('ok')
    }),
  )

  test(
    'the server restores damaged confirmed state, and the outbox stays',
    story(true, async w => {
      const { server, line, disk, start } = await stored(w)
      const key = await damage(w, disk, `${of}/(whole/)?\\d`)
      const ann = await start()
      expect(ann.status().damaged).toContain(key)
      line.heal()
      await w.pass(5000)
      expect([server, ann].map(tagsOf)).toEqual(['0 1 2 3', '0 1 2 3'])
    }),
  )
})
