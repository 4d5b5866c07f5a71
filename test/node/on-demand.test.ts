// A node that gets its optional code on first use behaves like one that has all of it. Changes and writes to disk never wait for code.

import { expect, test } from 'vitest'
import type { NodeCode } from '../../src/node/node'
import { classes } from '../../src/node/node-message'
import { byDepth } from '../support/depth'
import type { NodeMachine } from './support/full-node'
import { retiringRun } from './support/retiring-run'

test('with retired writers, hidden fields, takeovers and changing members', () => {
  const waited = new Set<string>()
  for (let seed = 1; seed <= byDepth(15, 40, 2000); seed++) {
    let [loaded, missing] = [new Set<string>(), '']
    const need = (name: string) => {
      if (loaded.has(name)) return
      missing = name
      throw new Error('not loaded')
    }
    const code = ({ parts, sync, rebase, peers }: NodeCode): NodeCode => ({
      sync,
      parts: parts.filter(({ name }) => name === 'members'),
      findPart(name) {
        need(name)
        return parts.find(part => part.name === name)
      },
      peers() {
        need('peers')
        return peers()
      },
      rebase() {
        need('rebase')
        return rebase()
      },
    })
    // Each start is a new process.
    const wrap = (machine: NodeMachine): NodeMachine => {
      const own = new Set<string>()
      const step: NodeMachine['step'] = (state, event) => {
        loaded = own
        missing = ''
        try {
          const next = machine.step(state, event)
          if (missing !== '') waited.add('swallowed')
          // `open` waits for this code if the storage has retired writers.
          if (event.kind === 'start' && classes.some(of => next.state[of].retired.pasts.size > 0)) own.add('rebase')
          return next
        } catch (error) {
          if (missing === '') throw error
          own.add(missing)
          waited.add(event.kind === 'request' ? event.request.kind : event.kind)
          return step(state, event)
        }
      }
      return { initial: machine.initial, step }
    }
    expect(retiringRun(seed, { wrap }, undefined, code), `seed ${seed}`).toEqual(retiringRun(seed))
  }
  expect([...waited]).toEqual(expect.arrayContaining(['connected', 'members', 'message', 'start', 'timer']))
  expect([...waited].filter(kind => ['change', 'join', 'persisted', 'swallowed'].includes(kind))).toEqual([])
})
