// Members, edges, tabs and clients with hidden fields in one run, under crashes and broken connections.
// @module-tag slow
// @module-tag search

import { expect, test } from 'vitest'
import type { NodeCode } from '../../../src/protocol/node'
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
  const refusals: string[] = []
  const wrap = (machine: NodeMachine, name: string): NodeMachine => ({
    ...machine,
    step(state, event) {
      const next = machine.step(state, event)
      for (const effect of next.effects)
        if (effect.kind === 'send' && isRefusal(effect.message)) refusals.push(`${name} to ${effect.to}`)
      return next
    },
  })
  expect(reliableRun(1_000_342, { wrap }).problem).toBeUndefined()
  expect(refusals.filter(each => /one to three|three to one/.test(each))).toEqual(['one to three', 'three to one'])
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
