// `purge` on virtual time: its runs, what it leaves alone, its failures, and one scenario for each safeguard.

import { memoryBackend, quorumKv } from 'meldkit/quorum'
import { expect, test } from 'vitest'
import { slow } from '../../support/depth'
import { errorNaming, naming } from '../../support/naming'
import { inVirtualTime } from '../../support/virtual-time'
import { allKeys, emptiable, never, upTo, wait } from '../support/kv'
import { grace, type Stage, scenarios, stageOf } from '../support/purge-scenarios'
import { down, lacking } from '../support/purge-servers'

const staged = (body: (stage: Stage) => Promise<void>, pageMax?: number) =>
  inVirtualTime(time => body(stageOf(time, quorumKv, pageMax)))
const failure = (...facts: [string, ...string[]]) => ({
  kind: 'failed',
  reason: expect.stringMatching(naming(...facts)),
})

for (const [name, scenario] of Object.entries(scenarios)) test(name, staged(scenario))

test(
  'three runs remove deleted keys, and a fourth removes their notes',
  staged(async ({ time, machines, client, done, purges, putAndDelete, stored }) => {
    await done(client().put('kept', 'yes'))
    for (const key of ['', 'k', '~server', '~purge:k', '~turn:k']) await putAndDelete(key)
    const waiting = { removed: 0, waiting: 5 }
    expect(await purges(3)).toEqual([waiting, waiting, { removed: 5, waiting: 0 }])
    expect(machines.a.keys().filter(key => !key.startsWith('~purge:'))).toEqual(['kept'])
    expect(await done(allKeys(client()))).toEqual(['kept'])
    expect(await purges(1)).toEqual([{ removed: 0, waiting: 0 }])
    expect(stored()).toEqual(['kept', 'kept', 'kept'])
    expect(await done(client().update('k', (text = 'none') => text))).toBe('none')
    expect(time.pending()).toEqual([])
  }),
)

test(
  'the grace is one day by default, and frequent runs do not restart it',
  staged(async ({ time, client, done, putAndDelete }) => {
    await putAndDelete()
    const removed = []
    for (const _ of upTo(5)) {
      removed.push((await done(client().purge())).removed)
      await time.pass(12 * 3_600_000)
    }
    expect(removed).toEqual([0, 0, 0, 0, 1])
  }),
)

test(
  'a key that is written again keeps its value and loses its notes',
  slow,
  staged(async ({ client, done, purges, putAndDelete, stored }) => {
    for (const runs of [1, 2, 3]) {
      await putAndDelete()
      await purges(runs)
      await done(client(lacking('a')).put('k', 'new'))
      expect(await purges(1)).toEqual([{ removed: 0, waiting: 0 }])
      expect(stored()).not.toContain('~purge:k')
      await purges(3)
      expect(await done(client(lacking('b')).get('k'))).toBe('new')
    }
  }),
)

test(
  'a promise on one server and leftover tickets are removed, but a valid ticket stays',
  staged(async ({ time, machines, purge, purges, stored }) => {
    machines.c.texts.set('k', 'meldkit-kv-1?[1,"w/1",0,""]')
    machines.a.texts.set('~turn:released', 'meldkit-turn-1')
    machines.b.texts.set('~turn:expired', 'meldkit-turn-1 -9 -1 w')
    machines.b.texts.set('~turn:valid', `meldkit-turn-1 0 ${time.now() + 2000} w`)
    expect(await purge()).toEqual({ removed: 0, waiting: 1 })
    expect(stored().filter(key => key.startsWith('~turn:'))).toEqual(['~turn:valid'])
    await purges(3)
    expect(stored()).toEqual([])
  }),
)

test(
  'other internal keys and the data of other programs are left alone',
  staged(async ({ time, machines, client, purges, putAndDelete }) => {
    for (const key of ['k', 'noted', 'mixed']) await putAndDelete(key)
    const tombstone = machines.a.texts.get('k')!
    for (const key of ['~generation', '~buckets', '~b/k', '~s/k', '~s/~purge:k']) machines.a.texts.set(key, tombstone)
    for (const key of ['foreign', 'mixed', '~turn:foreign', '~purge:noted']) machines.a.texts.set(key, 'other')
    const expected = new Map(machines.a.texts)
    expected.delete('k')
    await purges(4)
    expect(machines.a.texts).toEqual(expected)
    const { errors } = await time.wait(client().purge())
    expect(String(errors?.a)).toMatch(naming('did not write'))
  }),
)

test(
  'a run scans each server once, works on 32 keys at a time, and adds one listener to its signal',
  slow,
  staged(async ({ client, done }) => {
    const kv = client()
    await Promise.all(upTo(70).map(at => done(kv.delete(`${at}`))))
    const seen = { scans: 0, open: 0, openMax: 0, listeners: 0, listenersMax: 0 }
    const signal = {
      aborted: false,
      addEventListener() {
        seen.listenersMax = Math.max(seen.listenersMax, ++seen.listeners)
      },
      removeEventListener: () => void seen.listeners--,
    }
    const counted = client(async (send, { server, method }) => {
      if (method === 'scanKeys') seen.scans++
      if (server === 'a') seen.openMax = Math.max(seen.openMax, ++seen.open)
      await Promise.resolve()
      if (server === 'a') seen.open--
      return send()
    })
    expect(await done(counted.purge({ signal }))).toEqual({ removed: 0, waiting: 70 })
    expect(seen).toEqual({ scans: 3, open: 0, openMax: 32, listeners: 0, listenersMax: 1 })
  }, 1000),
)

test(
  'a run fails if a server is down or hangs, but survives a lost request',
  staged(async ({ time, client, purge, putAndDelete, stored }) => {
    await putAndDelete()
    expect(await time.wait(client(lacking('b')).purge())).toMatchObject(failure('all backends', 'b:', 'down'))
    const hanging = client((send, { server, key }) => (server === 'c' && key === 'k' ? never() : send()))
    expect(await time.wait(hanging.purge({ deadline: 50 }))).toMatchObject(failure('c:', 'in time'))
    expect(stored()).toEqual(['k', 'k', 'k'])
    let requests = 0
    expect(await purge((send, { key }) => (key === 'k' && ++requests === 2 ? down() : send()))).toMatchObject({
      waiting: 1,
    })
    await time.pass(grace)
    expect(time.pending()).toEqual([])
  }),
)

test(
  'a signal ends a run',
  staged(async ({ time, client, putAndDelete }) => {
    await putAndDelete()
    const kv = client((send, { key }) => (key === 'k' ? never() : send()))
    const control = new AbortController()
    void wait(5).then(() => control.abort())
    for (const _ of upTo(2))
      expect(await time.wait(kv.purge({ signal: control.signal }))).toMatchObject(failure('aborted'))
    expect(time.now()).toBeLessThan(1000)
  }),
)

test(
  'a client with fewer servers, or a scan that omits keys, cannot purge',
  staged(async ({ time, servers, putAndDelete, stored }) => {
    await putAndDelete()
    expect(await time.wait(quorumKv({ a: servers.a! }).purge({ grace: 0 }))).toMatchObject(failure('changed'))
    const blind = { ...servers, a: { ...servers.a!, scanKeys: async () => ({ keys: [] }) } }
    expect(await time.wait(quorumKv(blind).purge())).toMatchObject(failure('a:', 'scanKeys'))
    expect(stored()).toEqual(['k', 'k', 'k'])
  }),
)

test('purge rejects backends without inspect and replace, and invalid options', async () => {
  await expect(quorumKv(emptiable().servers).purge()).rejects.toThrow(
    errorNaming('argument', 'inspect, replace', '"a"'),
  )
  const kv = quorumKv({ a: memoryBackend() })
  await expect(kv.purge({ grase: '1h' } as never)).rejects.toThrow(errorNaming('argument', 'grace'))
  await expect(kv.purge({ grace: -1 })).rejects.toThrow(errorNaming('duration', '-1'))
})
