// A node that gets its optional code on first use behaves like one that has all of it. Changes and writes to disk never
// wait for code.
// @module-tag slow
// @module-tag long

import { expect, onTestFinished, test } from 'vitest'
import type { NodeCode } from '../../src/protocol/node'
import { byDepth } from '../support/depth'
import { mixedRun } from '../system/nodes/support/mixed-run'
import { memberCode, type NodeMachine } from './support/full-node'

test('with edges, hidden fields, takeovers and changing members', () => {
  const waited = new Set<string>()
  const member = memberCode.get
  onTestFinished(() => void Object.assign(memberCode, { get: member }))
  for (let seed = 1; seed <= byDepth(15, 40, 2000); seed++) {
    let [loaded, missing] = [new Set<string>(), '']
    const need = (name: string) => {
      if (loaded.has(name)) return
      missing = name
      throw new Error('not loaded')
    }
    const onDemand =
      <Code>(name: string, get: () => Code) =>
      (): Code => {
        need(name)
        return get()
      }
    const code = (all: NodeCode): NodeCode => ({
      sync: all.sync,
      parts: all.parts.filter(({ name }) => name === 'members'),
      findPart: name => onDemand(name, () => all.parts.find(part => part.name === name))(),
      peers: onDemand('peers', all.peers),
      offer: onDemand('offer', all.offer),
      oldStorage: onDemand('oldStorage', all.oldStorage),
      serving: onDemand('serving', all.serving),
      deciding: onDemand('deciding', all.deciding),
      settling: onDemand('settling', all.settling),
      sequences: onDemand('settling', all.sequences),
      uploading: onDemand('uploading', all.uploading),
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
    memberCode.get = member
    const expected = mixedRun(seed)
    memberCode.get = onDemand('member', member)
    expect(mixedRun(seed, { wrap }, code), `seed ${seed}`).toEqual(expected)
  }
  expect([...waited]).toEqual(expect.arrayContaining(['connected', 'members', 'message', 'start', 'timer']))
  expect([...waited].filter(kind => ['change', 'join', 'persisted', 'swallowed'].includes(kind))).toEqual([])
})
