// Members, edges, tabs and clients with hidden fields in one run, under crashes and broken connections.
// @module-tag slow
// @module-tag search

import { expect, test } from 'vitest'
import type { NodeCode } from '../../../src/protocol/node'
import type { Shortened } from '../../../src/protocol/wire/node-message'
import type { NodeMachine } from '../../protocol/support/full-node'
import { byDepth } from '../../support/depth'
import { isRefusal } from './support/connections'
import { mixedRun } from './support/mixed-run'
import { firstSeedWithAge, reliableRun } from './support/reliable-run'

test('all nodes end with the same bytes, and each change counts once', () => {
  for (let seed = 1; seed <= byDepth(10, 40, 2000); seed++)
    expect(mixedRun(seed).problem, `seed ${seed}`).toBeUndefined()
})

test('also if the nodes write snapshots, compact and hash their past writers all the time', () => {
  const notes = new Set<string>()
  for (let seed = firstSeedWithAge; seed < firstSeedWithAge + byDepth(10, 40, 2000); seed++)
    for (const run of [mixedRun(seed), reliableRun(seed)]) {
      expect(run.problem, `seed ${seed}`).toBeUndefined()
      for (const note of run.notes.keys()) notes.add(note)
    }
  expect([...notes]).toEqual(expect.arrayContaining(['snapshot', 'compacted', 'hash matched']))
})

test('two servers compare again once for a refused hash, however many messages have it', () => {
  /** The hashes that a server has refused on its current connection to another one. */
  const refused = new Map<string, string[]>()
  const answers: boolean[] = []
  const wrap = (machine: NodeMachine, name: string): NodeMachine => ({
    ...machine,
    step(state, event) {
      const next = machine.step(state, event)
      if (event.kind === 'connected') refused.delete(`${name} ${event.peer}`)
      if (event.kind !== 'message' || ![name, event.from].every(each => /^(one|two|three)$/.test(each))) return next
      const { omits = [], body } = event.message as Shortened & { body?: { isAsking?: boolean } }
      const hashes = omits.map(({ of, hash }) => `${of} ${hash}`)
      const earlier = refused.get(`${name} ${event.from}`) ?? []
      const isRefused = next.effects.some(effect => effect.kind === 'send' && isRefusal(effect.message))
      // Only a request for a comparison needs an answer each time.
      if (hashes.length > 0 && hashes.every(hash => earlier.includes(hash)) && !body?.isAsking) answers.push(isRefused)
      if (isRefused) refused.set(`${name} ${event.from}`, [...earlier, ...hashes])
      return next
    },
  })
  for (const seed of [1_000_308, 1_000_334, 1_000_342]) {
    refused.clear()
    expect(reliableRun(seed, { wrap }).problem).toBeUndefined()
  }
  expect(new Set(answers)).toEqual(new Set([false]))
})

test.each([
  ['a full window does not wait for a postponed acknowledgement', 1_000_303],
  ['a client that has left an edge submits its changes once those at the edge are confirmed', 1_000_354],
])('%s', (_, seed) => {
  expect(reliableRun(seed).problem).toBeUndefined()
})

test.each([
  ['a server that is no member learns what the members have saved', 32],
  ['a client tells a server that it follows another one now', 240],
  ['a client tells a second server that has become a member', 462],
  ['a store that becomes a follower again does not keep the records of its earlier outbox', 1424],
])('%s', (_, seed) => {
  expect(mixedRun(seed).problem).toBeUndefined()
})

test('also if each sync machine only receives until it has something to send', () => {
  const code = (all: NodeCode): NodeCode => ({ ...all, sync: { ...all.sync, isLoaded: name => name !== 'sending' } })
  for (let seed = 1; seed <= byDepth(10, 30, 2000); seed++)
    expect(mixedRun(seed, {}, code).problem, `seed ${seed}`).toBeUndefined()
})
