// One schedule for each safeguard of `purge`. Each must pass with `quorumKv`, and fail with a mutant.

import type { Outcome } from 'meldkit'
import { expect } from 'vitest'
import { errorNaming, naming } from '../../support/naming'
import type { VirtualTime } from '../../support/virtual-time'
import { never, okValue, seeded, upTo, wait } from './kv'
import type { Build } from './kv-builds'
import { down, lacking, machinesOf, type Network, through } from './purge-servers'

export const grace = 60_000

/** @param build Runs the purges, and the other clients by default. */
export function stageOf(time: VirtualTime, build: Build, pageMax?: number) {
  const { machines, servers, stored } = machinesOf(time.now, 3, pageMax)
  const random = seeded(1)
  // Of two ballots with one counter, that of the older client wins.
  let id = 9999
  const client = (network: Network = send => send(), from = build) =>
    from<string>(through(servers, network), { now: time.now, random, newId: () => `${id--}` })
  async function done<Value>(call: Promise<Outcome<Value>>): Promise<Value> {
    const value = okValue(await time.wait(call))
    await time.pass(0)
    return value
  }
  const purge = (network?: Network) => done(client(network).purge({ grace }))
  return {
    time,
    build,
    machines: machines as Record<'a' | 'b' | 'c', (typeof machines)[string]>,
    servers,
    stored,
    client,
    done,
    purge,
    /** Runs purges, each followed by a grace period. */
    async purges(count: number) {
      const results = []
      for (const _ of upTo(count)) {
        results.push(await purge())
        await time.pass(grace + 1)
      }
      return results
    },
    async putAndDelete(key = 'k') {
      const kv = client()
      await done(kv.put(key, 'old'))
      await done(kv.delete(key))
    },
  }
}

export type Stage = ReturnType<typeof stageOf>

const append = (text: string) => (before?: string) => (before ?? '') + text
/** Returns true for a record that has accepted the ballot that it has promised. */
const isAccept = (next = ''): boolean => /\[(\d+,"[^"]+"),\1/.test(next)

function gate(): { readonly opened: Promise<void>; readonly open: () => void } {
  let open!: () => void
  return { opened: new Promise(resolve => (open = resolve)), open }
}

/** A client whose writes to the key take effect, but are never answered while `isDeaf` is set. */
function deafClient({ client }: Stage) {
  const state = { isDeaf: false }
  const kv = client((send, { next }) => (state.isDeaf && isAccept(next) ? send().then(never) : send()))
  return Object.assign(state, { kv })
}

/** Leaves an applied update `unknown`, deletes its key, runs `meanwhile`, and expects no effect from resuming it. */
async function resumesOnce(stage: Stage, meanwhile: () => Promise<unknown>): Promise<void> {
  const { time, client, done } = stage
  const deaf = deafClient(stage)
  await done(deaf.kv.get('first use'))
  deaf.isDeaf = true
  const outcome = await time.wait(deaf.kv.update('k', append('p'), { deadline: 100 }))
  deaf.isDeaf = false
  if (outcome.kind !== 'unknown') throw new Error('The call must be unknown.')
  await done(client().delete('k'))
  await meanwhile()
  await done(deaf.kv.update('k', append('p'), { operation: outcome.operation }))
  expect(await done(client().get('k'))).toBeUndefined()
}

/** Server a forgets the promise that it gave to a slow update, and is repaired. Another update overtakes it. */
async function overtake(stage: Stage, slow: Promise<Outcome<string>>, release: () => void, repairer?: Build) {
  const { machines, client, done, time } = stage
  await time.pass(0)
  machines.a.empty()
  expect(await done(client(undefined, repairer).repair())).toEqual(['a'])
  await done(client(lacking('b')).update('k', append('q')))
  release()
  expect(await done(slow)).toContain('qp')
}

/** An update reads the promises just before their removal, and its first write reaches only server a. */
async function removeDuringCall(stage: Stage, writer?: Build, repairer?: Build): Promise<void> {
  const { time, client, purge, purges, putAndDelete } = stage
  await putAndDelete()
  await purges(2)
  const [first, second] = [gate(), gate()]
  const network: Network = (send, { server, key, method }) =>
    key === 'k' && method === 'compareAndSet' ? (server === 'a' ? first : second).opened.then(send) : send()
  const slow = client(network, writer).update('k', append('p'))
  await time.pass(0)
  expect((await purge()).removed).toBe(1)
  await purge()
  first.open()
  await overtake(stage, slow, second.open, repairer)
}

async function keepsTombstones({ machines, purge }: Stage): Promise<void> {
  const before = machines.b.texts.get('k')
  expect(await purge()).toEqual({ removed: 0, waiting: 1 })
  expect(machines.b.texts.get('k')).toBe(before)
}

/** `other` is the build of the client or repair that runs beside the purge. */
export const scenarios = {
  async 'a tombstone that an interrupted run leaves behind does not beat a new value'(stage: Stage, other?: Build) {
    const { time, client, done, purges, putAndDelete } = stage
    await putAndDelete()
    await purges(1)
    const interrupted = client((send, { server, key, method }) =>
      server === 'c' && key === 'k' && method === 'replace' ? down() : send(),
    )
    expect((await time.wait(interrupted.purge({ grace }))).kind).toBe('failed')
    await done(client(lacking('c'), other).put('k', 'new'))
    expect(await done(client(lacking('a'), other).get('k'))).toBe('new')
  },

  'a call that is resumed within the grace is applied once': (stage: Stage) =>
    resumesOnce(stage, async () => {
      for (const _ of upTo(4)) await stage.purge()
    }),

  async 'the grace starts again when the key is written and deleted again'(stage: Stage) {
    await stage.putAndDelete()
    await stage.purges(1)
    await resumesOnce(stage, stage.purge)
  },

  'one clock that jumps ahead does not shorten the grace': (stage: Stage) =>
    resumesOnce(stage, async () => {
      await stage.purge()
      stage.machines.a.offsetMs += 10 * grace
      await stage.purge()
    }),

  async 'a clock is not compared with that of an earlier generation'(stage: Stage) {
    await stage.putAndDelete()
    await stage.purge()
    for (const machine of Object.values(stage.machines)) Object.assign(machine, { generation: 2, offsetMs: 10 * grace })
    await keepsTombstones(stage)
  },

  async 'a clock that is set back delays a key by only one run'({ machines, putAndDelete, purges, stored }: Stage) {
    await putAndDelete()
    await purges(1)
    machines.b.offsetMs -= 1000 * grace
    await purges(4)
    expect(stored()).toEqual([])
  },

  async 'the grace starts after the slowest server has answered'(stage: Stage) {
    await stage.putAndDelete()
    let isSlow = true
    await stage.purge(async (send, { server, key }) => {
      const answer = await send()
      if (server === 'c' && key === 'k' && isSlow) {
        isSlow = false
        await wait(5000)
      }
      return answer
    })
    await stage.time.pass(grace - 1000)
    await keepsTombstones(stage)
  },

  async 'a value on a server that missed the delete does not return'({ client, done, purges, stored }: Stage) {
    await done(client().put('k', 'old'))
    await done(client(lacking('c')).delete('k'))
    expect((await purges(3)).at(-1)).toEqual({ removed: 1, waiting: 0 })
    expect(stored()).not.toContain('k')
    expect(await done(client(lacking('a')).get('k'))).toBeUndefined()
  },

  async 'a slow server with a large promise receives the delete'({ machines, client, done, purge, time }: Stage) {
    await done(client().put('k', 'old'))
    await done(client(lacking('c')).delete('k'))
    machines.c.texts.set('k', machines.c.texts.get('k')!.replace(/\[\d+/, '[500'))
    await purge((send, { server }) => (server === 'c' ? wait(20).then(send) : send()))
    await time.pass(1000)
    expect(machines.c.texts.get('k')).not.toContain('old')
  },

  async 'the promise of a running call is kept'({ time, client, done, purge }: Stage, other?: Build) {
    await done(client().get('first use'))
    const { opened, open } = gate()
    const kv = client((send, { next }) => (isAccept(next) ? opened.then(send) : send()), other)
    const slow = kv.update('k', append('p'))
    await time.pass(0)
    await purge()
    await purge()
    await done(client().update('k', append('q')))
    open()
    expect(await done(slow)).toBe('qp')
  },

  'a repair heals a key that was removed during a call': (stage: Stage, other?: Build) =>
    removeDuringCall(stage, other),

  'a call does not count on promises that are removed meanwhile': (stage: Stage, other?: Build) =>
    removeDuringCall(stage, undefined, other),

  async 'a promise that an interrupted run leaves behind does not count by itself'(stage: Stage, other?: Build) {
    const { time, client, machines, purges, putAndDelete } = stage
    await putAndDelete()
    await purges(2)
    const interrupted = client((send, { server, key, method }) =>
      server === 'a' && key === 'k' && method === 'replace' ? wait(5).then(down) : send(),
    )
    expect((await time.wait(interrupted.purge({ grace }))).kind).toBe('failed')
    expect(Object.values(machines).map(({ texts }) => texts.has('k'))).toEqual([true, false, false])
    const { opened, open } = gate()
    const network: Network = (send, { server, key, method }) =>
      server !== 'a' && key === 'k' && method === 'compareAndSet' ? opened.then(send) : send()
    await overtake(stage, client(network, other).update('k', append('p')), open, other)
  },

  async 'a client forgets the ballots that it saw before a purge'(stage: Stage, other?: Build) {
    const { time, client, done, purges } = stage
    const { opened, open } = gate()
    let fault: 'deaf' | 'slow' | undefined
    const kv = client((send, { server, key, method, next }) => {
      if (fault === 'deaf' && isAccept(next)) return send().then(never)
      return fault === 'slow' && server !== 'a' && key === 'k' && method !== 'get' ? opened.then(send) : send()
    }, other)
    for (const _ of upTo(20)) await done(kv.put('k', 'old'))
    fault = 'deaf'
    expect((await time.wait(kv.delete('k', { deadline: 100 }))).kind).toBe('unknown')
    await purges(4)
    await done(client().put('k', 'new'))
    fault = 'slow'
    await overtake(stage, kv.update('k', append('p')), open)
  },

  async 'an emptied server keeps a vote that healing has restored'(stage: Stage) {
    const { time, machines, client, done, putAndDelete } = stage
    await putAndDelete()
    machines.a.empty()
    await done(client().delete('k'))
    for (const _ of upTo(4)) {
      const outcome = await time.wait(client().purge({ grace }))
      await time.pass(grace + 1)
      await done(client(lacking('b')).get('k'))
      expect(outcome).toMatchObject({ kind: 'failed', reason: expect.stringMatching(naming('a:', 'repair')) })
    }
    await done(client().repair())
    await stage.purges(4)
    expect(stage.stored()).toEqual([])
  },

  async 'a confirmed promise becomes provisional before it is removed'({ machines, client, done, purges }: Stage) {
    await done(client().get('first use'))
    for (const { texts } of Object.values(machines)) texts.set('k', 'meldkit-kv-1 [9,"w/1",0,""]')
    await purges(2)
    expect(machines.b.texts.get('k')).toBe('meldkit-kv-1?[9,"w/1",0,""]')
  },

  async 'a wrapper that maps only some functions is refused'({ time, build, servers, stored, ...stage }: Stage) {
    await stage.putAndDelete()
    for (const mapsInspect of [false, true]) {
      const wrapped = Object.entries(servers).map(([name, to]) => {
        const mapped: typeof to = {
          ...to,
          get: key => to.get(`tenant/${key}`),
          compareAndSet: (key, ...texts) => to.compareAndSet(`tenant/${key}`, ...texts),
          inspect: (key, other) => (mapsInspect ? to.inspect(`tenant/${key}`) : to.inspect(key, other)),
        }
        return [name, mapped]
      })
      const purging = time.wait(build(Object.fromEntries(wrapped)).purge({ grace: 0 }))
      await expect(purging).rejects.toThrow(errorNaming('argument', 'purge', 'wrapper'))
    }
    expect(stored().filter(key => !key.startsWith('tenant/'))).toEqual(['k', 'k', 'k'])
  },
} satisfies Record<string, (stage: Stage, other?: Build) => Promise<void>>
