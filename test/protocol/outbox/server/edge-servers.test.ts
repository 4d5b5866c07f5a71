// An edge server accepts the changes of its clients provisionally. The central server makes the final decision.

import { rulesOf } from 'meldkit/store'
import { describe, expect, test } from 'vitest'
import { slow } from '../../../support/depth'
import type { OpenOptions } from '../../../support/world/world'
import { type Story, story, variants } from '../stories'

describe.each(variants)('%s', (_, of, schema, hasRoles) => {
  const rules = rulesOf(schema, { tags: ({ after }) => !after.has('bad') || 'No bad tags' })

  /** Opens a server with rules, an edge and a client of that. The edge's line is cut afterwards. */
  async function behindEdge(w: Story, options: OpenOptions = {}, ofServer: OpenOptions = { rules }) {
    const server = await w.serve(schema, ofServer)
    const [at, uplink, disk] = [w.address(), w.at.line(), w.disk()]
    const authorize: OpenOptions['authorize'] = (_, { name }) => name === 'server' || { write: true }
    const openEdge = () => w.serve(schema, { replica: 'edge', peers: [at, uplink], disk, authorize, ...options })
    const edge = await openEdge()
    await w.pass(500)
    const line = at.line()
    const client = await w.open(schema, { peers: [line] })
    await w.pass(500)
    uplink.cut()
    const forbid = () =>
      client.transaction(of, edit => {
        edit.tags.add('bad')
        edit.total.increment(100)
      })
    return { server, edge, openEdge, client, uplink, line, forbid, at }
  }

  test(
    'text next to provisional content survives if its client drops that content, which warns about the order',
    slow,
    story(hasRoles, async w => {
      const { server, edge, client, uplink, forbid, at } = await behindEdge(w)
      const [toEdge, toServer] = [at.line(), w.at.line()]
      toServer.cut()
      const ann = await w.open(schema, { peers: [toEdge, toServer] })
      forbid()
      client.note.change(note => note.insert(0, 'b'))
      expect(await w.until(() => ann.note.value === 'b')).toBe(true)
      toEdge.cut()
      const receipts = [ann.note.change(note => note.insert(0, 'a')), ann.note.change(note => note.insert(2, 'c'))]
      toServer.heal()
      await w.pass(30_000)
      expect(w.warnings).toEqual([expect.stringMatching(/stay in note\. .* their order can change/)])
      expect(server.note.value).toBe('ac')
      uplink.heal()
      await w.pass(30_000)
      for (const receipt of receipts) expect(await w.reached(receipt, 'majority')).toBe('ok')
      // Ann's text was moved to what the server had, so `b` arrives as a concurrent insertion.
      expect(['bac', 'abc', 'acb']).toContain(server.note.value)
      expect([edge, client, ann].map(({ note }) => note.value)).toEqual(Array(3).fill(server.note.value))
    }),
  )

  test(
    'accepted is provisional for a client, majority is final, and the edge waits with its own change',
    slow,
    story(hasRoles, async w => {
      const { server, edge, client, uplink, forbid } = await behindEdge(w)
      const [bad, good] = [forbid(), client.total.change(total => total.increment())]
      const own = edge.total.change(total => total.increment(2))
      expect([await w.reached(bad), await w.reached(good), edge.total.value]).toEqual(['ok', 'ok', 103])
      expect([await w.reached(good, 'majority'), await w.reached(own)]).toEqual(['unknown', 'unknown'])
      uplink.heal()
      const outcomes = [await w.reached(bad, 'majority'), await w.reached(good, 'majority'), await w.reached(own)]
      expect(outcomes).toEqual(['failed', 'ok', 'ok'])
      await w.pass(1000)
      expect([server, edge, client].map(({ total }) => total.value)).toEqual([3, 3, 3])
      expect(w.rejections.map(({ reason }) => reason)).toEqual(['No bad tags'])
    }),
  )

  test(
    'a change that the edge has accepted and then dropped is pending again after an import',
    story(hasRoles, async w => {
      const { client, uplink, line } = await behindEdge(w, {}, { authorize: () => ({ write: false }) })
      expect(await w.reached(client.tags.change(tags => tags.add('a')))).toBe('ok')
      const backup = client.export()
      uplink.heal()
      expect(await w.until(() => client.tags.value.size === 0, 30_000)).toBe(true)
      line.cut()
      client.import(backup)
      expect([client.tags.value.size, client.status().server?.pending]).toEqual([1, 1])
    }),
  )

  test(
    'a change that the server has lost and then rejected does not return through an edge',
    slow,
    story(hasRoles, async w => {
      const [disk, at, uplink, toBob, toReader] = [w.disk(), w.address(), w.at.line(), w.at.line(), w.at.line()]
      const toEdge = at.line()
      const crashing = await w.serve(schema, { disk })
      const edge = await w.serve(schema, { replica: 'edge', peers: [at, uplink], authorize: () => true })
      toEdge.cut()
      const bob = await w.open(schema, { name: 'bob', peers: [toBob] })
      const reader = await w.open(schema, { name: 'reader', peers: [toReader, toEdge] })
      await w.pass(2000)
      uplink.cut()
      disk.delayMs = 50_000
      bob.transaction(of, ({ tags, total, score }) => [tags.add('bad'), total.increment(100), score.increment()])
      // The change reaches the server, but its author gets no confirmation.
      await w.pass(8)
      toBob.cut()
      expect(await w.until(() => reader.total.value === 100)).toBe(true)
      // With this reset, the edge sends its whole state as a repair.
      reader.score.change(score => score.reset())
      await w.pass(500)
      toReader.cut()
      w.crash(crashing)
      disk.delayMs = 2
      toEdge.heal()
      await w.pass(40_000)
      expect(edge.total.value).toBe(100)
      const server = await w.serve(schema, { disk, rules })
      toBob.heal()
      await w.pass(40_000)
      expect(w.rejections.map(({ reason }) => reason)).toEqual(['No bad tags'])
      uplink.heal()
      await w.pass(40_000)
      const values = [server, edge, bob, reader].map(({ tags, total }) => [tags.value.size, total.value])
      expect(values).toEqual(values.map(() => [0, 0]))
    }),
  )

  test(
    'text next to a change that the edge has forbidden counts if its client goes to the central server',
    slow,
    story(hasRoles, async w => {
      const [at, uplink, direct] = [w.address(), w.at.line(), w.at.line()]
      const server = await w.serve(schema, { rules })
      await w.serve(schema, { replica: 'edge', peers: [at, uplink], rules })
      const toEdge = at.line()
      direct.cut()
      const ann = await w.open(schema, { name: 'ann', peers: [toEdge, direct] })
      const bob = await w.open(schema, { name: 'bob', peers: [at.line()] })
      await w.pass(1000)
      uplink.cut()
      bob.transaction(of, ({ note, tags }) => [note.insert(0, 'hidden'), tags.add('bad')])
      await w.pass(1000)
      const receipt = ann.note.change(note => note.insert(0, 'kept'))
      await w.pass(1000)
      toEdge.cut()
      direct.heal()
      await w.pass(30_000)
      expect([await w.reached(receipt, 'majority'), server.note.value]).toEqual(['ok', 'kept'])
    }),
  )

  test(
    'after a crash, an edge delivers the accepted changes of a client that has left',
    slow,
    story(hasRoles, async w => {
      const { server, edge, openEdge, client, uplink } = await behindEdge(w)
      expect(await w.reached(client.total.change(total => total.increment()))).toBe('ok')
      w.crash(client)
      w.crash(edge)
      await w.pass(10)
      await openEdge()
      uplink.heal()
      expect(await w.until(() => server.total.value === 1)).toBe(true)
    }),
  )

  test(
    'a change behind a vetoed one does not carry its count, also after the client reconnects',
    slow,
    story(hasRoles, async w => {
      const { server, edge, client, uplink, line, forbid } = await behindEdge(w, { rules })
      const bad = forbid()
      await w.pass(500)
      line.cut()
      const later = client.total.change(total => total.increment())
      line.heal()
      await w.pass(2000)
      expect([edge.total.value, edge.tags.value.size]).toEqual([0, 0])
      uplink.heal()
      expect([await w.reached(bad), await w.reached(later, 'majority')]).toEqual(['failed', 'ok'])
      expect([server, edge, client].map(({ total }) => total.value)).toEqual([1, 1, 1])
    }),
  )

  test(
    'of two servers that dial each other, one decides for both',
    story(hasRoles, async w => {
      const [atA, atB] = [w.address(), w.address()]
      const a = await w.serve(schema, { replica: 'a', members: [], peers: [atA, atB.line()], rules })
      const b = await w.serve(schema, { replica: 'b', members: [], peers: [atB, atA.line()], rules })
      const client = await w.open(schema, { peers: [atB.line()] })
      await w.pass(2000)
      const bad = client.tags.change(tags => tags.add('bad'))
      const receipts = [a, b, client].map(store => store.total.change(total => total.increment()))
      expect(await w.reached(bad)).toBe('failed')
      for (const receipt of receipts) expect(await w.reached(receipt)).toBe('ok')
      await w.pass(2000)
      expect([a, b, client].map(({ total, tags }) => [total.value, tags.value.size])).toEqual(Array(3).fill([3, 0]))
    }),
  )
})
