// Read-only clients of two servers, and regression seeds of the simulator.

import { addWinsSet, struct, view } from 'meldkit'
import { runSchedule, scheduleOf, usualFaults } from 'meldkit/simulate'
import { describe, expect, test } from 'vitest'
import type { ChangeFilter } from '../../../src/protocol/base/change-filter'
import { network } from '../../protocol/support/pair'
import { slow } from '../../support/depth'
import { permissionCluster } from './support/permission-cluster'

const Board = struct({ tags: addWinsSet<string>() })
const options = { eventual: Board, causal: Board, strong: [], sync: { isReliable: true } }
const add = (tag: string) => (edit: { tags: { add(tag: string): void } }) => edit.tags.add(tag)
const onlyServers: ChangeFilter = ({ from }) => (from === 'reader' ? 'It may only read.' : undefined)

describe('a reader of two servers that do not reach each other', () => {
  function apart() {
    const net = network(options)
    for (const name of ['one', 'two']) net.start(name, [], { ...options, changeFilter: onlyServers } as never)
    net.start('reader', [], { ...options, topology: { decides: false, dials: 2 } } as never)
    for (const name of ['one', 'two']) net.connect('reader', name)
    net.run(500)
    net.ask('one', { kind: 'change', of: 'eventual', recipe: add('tea') } as never)
    const tags = (name: string) => [...view(Board, net.state(name).eventual.sync.replica as never).tags]
    return { net, tags }
  }

  test('shows the data of one, and does not alternate between their snapshots', () => {
    const { net, tags } = apart()
    net.run(20_000)
    expect([tags('one'), tags('two'), tags('reader')]).toEqual([['tea'], [], ['tea']])
    expect(
      net.sent.filter(({ message }) => message.to === 'outbox' && message.body.kind === 'follow').length,
    ).toBeLessThan(5)
  })

  test('has the data of both once they connect', () => {
    const { net, tags } = apart()
    net.run(2000)
    net.meet('one', 'two')
    net.ask('two', { kind: 'change', of: 'eventual', recipe: add('jam') } as never)
    net.run(5000)
    for (const name of ['one', 'two', 'reader']) expect(tags(name).sort()).toEqual(['jam', 'tea'])
  })

  test('drops the changes that were lost with its server', () => {
    const { net, tags } = apart()
    net.run(2000)
    net.stop('one')
    net.dispatch('reader', { kind: 'disconnected', peer: 'one' })
    net.run(5000)
    expect([tags('two'), tags('reader')]).toEqual([[], []])
  })
})

describe('in the simulator', slow, () => {
  const faults = [...usualFaults, 'join'] as const

  test.each([375, 669, 973])('replicas converge without a change that a server lost in a crash: seed %i', seed => {
    const scenario = permissionCluster('permissions', { faults })
    expect(runSchedule(scenario, scheduleOf(scenario, seed)).problem).toBeUndefined()
  })

  test('nothing is left of a change that is forbidden in one of its fields', () => {
    const scenario = permissionCluster('whole changes', { faults })
    for (const seed of [504, 513, 565])
      expect(runSchedule(scenario, scheduleOf(scenario, seed)).problem).toBeUndefined()
  })
})
