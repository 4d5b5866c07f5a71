// Optional code is requested only when it is needed, and only by steps that can be repeated after loading it.

import { build } from 'esbuild'
import { type AnyCrdt, replica, type SyncEvent, type SyncOptions, sync } from 'meldkit'
import { runSchedule, scheduleOf } from 'meldkit/simulate'
import { expect, test } from 'vitest'
import type { ExtensionName } from '../../../../src/protocol/sync/core/extensions'
import { syncMachine } from '../../../../src/protocol/sync/core/sync-machine'
import { allExtensions } from '../../../../src/protocol/sync/full-sync'
import { slow } from '../../../support/depth'
import { root } from '../../../support/source'
import { tampered } from '../mutants/tampering'
import { network } from '../support/by-hand'
import { inner } from '../support/checks'
import { same } from '../support/same'
import { syncScenario, Tags } from '../support/scenarios'

const missing = new Error('The extension is not loaded.')

/**
 * Makes machines that load extensions as a store does, each node for itself, and lists what made them load.
 *
 * @param isEveryStep claims that all is loaded, so that nothing is postponed, but throws at each getter's first call in
 * every step.
 */
function onDemand(isEveryStep = false) {
  const loads: string[] = []
  const machineOf: typeof sync = options => {
    const loaded = new Set<string>()
    let [node, cause] = ['', '']
    const getter =
      <Module>(name: ExtensionName, module: Module) =>
      () => {
        if (loaded.has(node + name)) return module
        loaded.add(node + name)
        loads.push(`${name} by ${cause}`)
        throw missing
      }
    const machine = syncMachine(options, {
      ranges: getter('ranges', allExtensions.ranges()),
      fragments: getter('fragments', allExtensions.fragments()),
      receiving: allExtensions.receiving,
      sending: getter('sending', allExtensions.sending()),
      isLoaded: name => isEveryStep || loaded.has(node + name),
    })
    return {
      initial: machine.initial,
      step(state, event) {
        if (isEveryStep) loaded.clear()
        node = state.replica.id
        cause = causeOf(event)
        for (let count = loads.length; ; count++) {
          try {
            const next = machine.step(state, event)
            if (loads.length > count) throw new Error('The signal was swallowed.')
            return next
          } catch (error) {
            if (error !== missing) throw error
          }
        }
      },
    }
  }
  return { machineOf, loads }
}

function causeOf(event: SyncEvent<AnyCrdt>): string {
  return event.kind === 'message' ? event.message.kind : event.kind === 'timer' ? event.timer : event.kind
}

/** A server whose clients join on request. Without `role` it treats them as equals. */
function star(machineOf: typeof sync, role?: 'client', options: Partial<SyncOptions<typeof Tags>> = {}) {
  const net = network(Tags, ['server'], 'arrival', { isReliable: true, ...options }, machineOf)
  const connect = (name: string) => {
    net.step('server', { kind: 'connected', peer: name, role })
    net.step(name, { kind: 'connected', peer: 'server', role: 'server' })
    net.pass(100)
  }
  const join = (name: string) => {
    net.start(name)
    connect(name)
  }
  const add = (name: string, tag: string) => net.change(name, edit => edit.add(tag))
  const isSynced = (name: string) => same(Tags, net.replica(name), net.replica('server'))
  return { ...net, connect, join, add, isSynced }
}

test('the machine imports no extension and no sequence code', slow, async () => {
  const entryPoints = ['src/protocol/sync/core/sync-machine.ts']
  const { metafile } = await build({ entryPoints, absWorkingDir: root, bundle: true, write: false, metafile: true })
  expect(
    Object.keys(metafile.inputs).filter(path =>
      /ranges\/|fragments\/|broadcast|send|retries|catch-up|authors|payload|sequence/.test(path),
    ),
  ).toEqual([])
})

test.each([true, false])('ordinary use loads only the code that sends (reliable: %s)', isReliable => {
  const { machineOf, loads } = onDemand()
  const net = star(machineOf, undefined, { isReliable, outboxMax: 2 })
  for (const tag of 'abcd') net.add('server', tag)
  net.join('ann')
  for (const tag of 'ef') net.add('ann', tag)
  net.saved('ann')
  net.pass(6000, () => true)
  net.step('ann', { kind: 'disconnected', peer: 'server' })
  net.step('server', { kind: 'disconnected', peer: 'ann' })
  for (const tag of 'ghij') net.add('ann', tag)
  net.connect('ann')
  expect(net.notes('ann')).toEqual(expect.arrayContaining(['sent again', 'changes since']))
  expect(net.isSynced('ann')).toBe(true)
  expect(loads).toEqual(['sending by batch', 'sending by batch'])
})

test('a client that only receives loads nothing, also when it reconnects', () => {
  const { machineOf, loads } = onDemand()
  const net = star(machineOf, 'client')
  net.add('server', 'a')
  net.join('ann')
  expect(loads.splice(0)).toEqual(['sending by batch'])
  net.add('server', 'b')
  net.pass(6000)
  net.step('ann', { kind: 'disconnected', peer: 'server' })
  net.step('server', { kind: 'disconnected', peer: 'ann' })
  net.add('server', 'c')
  net.connect('ann')
  net.pass(60_000)
  expect(net.isSynced('ann')).toBe(true)
  expect(loads).toEqual([])
})

test('such a client keeps no delta buffer, and serves a peer that connects later', () => {
  const { machineOf, loads } = onDemand()
  const net = star(machineOf, 'client')
  net.join('ann')
  for (const tag of 'abc') net.add('server', tag)
  net.pass(100)
  loads.length = 0
  // A store that closes ends its batch early.
  net.step('ann', { kind: 'timer', timer: 'batch' })
  expect([loads, inner(net.state('ann')).buffer.entries.length]).toEqual([[], 0])
  net.start('tab')
  net.step('ann', { kind: 'connected', peer: 'tab' })
  net.step('tab', { kind: 'connected', peer: 'ann' })
  net.pass(100)
  net.add('server', 'd')
  net.pass(100)
  expect(net.isSynced('tab')).toBe(true)
  expect(loads).toEqual(['sending by batch'])
})

test('a member that only receives announces what it has saved', () => {
  const { machineOf, loads } = onDemand()
  const net = star(machineOf, 'client')
  net.join('ann')
  net.add('ann', 'a')
  net.pass(100)
  expect(loads.splice(0)).toEqual(['sending by batch'])
  net.saved('server')
  net.pass(100)
  expect(loads).toEqual(['sending by batch'])
  expect(net.state('ann').matrix.rows).toEqual(net.state('server').matrix.rows)
})

test('a large local change leaves the loading to the timer', () => {
  const { machineOf, loads } = onDemand()
  const net = star(machineOf, undefined, { messageBytes: 100 })
  net.join('ann')
  net.add('ann', Array.from({ length: 200 }, (_, i) => i * i).join())
  expect(loads).toEqual([])
  net.pass(5)
  expect(loads).toEqual(['sending by batch', 'fragments by batch', 'fragments by part'])
  expect(net.isSynced('ann')).toBe(true)
})

test('a change waits for the code that sends, and later ones leave at once', () => {
  const { machineOf, loads } = onDemand()
  const net = star(machineOf, 'client')
  net.join('ann')
  net.join('bob')
  expect(net.add('server', 'a')).toMatchObject([{ kind: 'timer', timer: 'batch' }])
  net.pass(10)
  expect(['ann', 'bob'].every(net.isSynced)).toBe(true)
  expect(loads).toEqual(['sending by batch'])
  expect(net.add('server', 'b')).toMatchObject([{ kind: 'broadcast', to: ['ann', 'bob'] }])
})

test('a snapshot that needs two extensions arrives, and repeated steps have the same effects', () => {
  const story = (machineOf: typeof sync) => {
    const net = star(machineOf, 'client', { messageBytes: 60 })
    for (let i = 0; i < 40; i++) net.add('server', `tag ${i}`)
    for (const name of ['ann', 'bob', 'cy']) {
      net.join(name)
      net.add(name, name)
      net.pass(6000)
    }
    expect(net.isSynced('ann')).toBe(true)
    return net.effects('server')
  }
  const { machineOf, loads } = onDemand()
  story(machineOf)
  expect(loads.slice(0, 2)).toEqual(['sending by batch', 'fragments by batch'])
  expect(story(onDemand(true).machineOf)).toEqual(story(sync))
})

const noLog = replica(Tags, 'nobody').log
const withoutLog = tampered({
  state: after => (after.replica.log === noLog ? after : { ...after, replica: { ...after.replica, log: noLog } }),
})

/** Simulates replicas under faults whose states all count as large and that keep no log. */
function traces(machineOf: typeof sync) {
  const options = {
    type: Tags,
    delivery: 'causal',
    largeEntries: 0,
    outboxMax: 1,
    retryMs: 100,
    heartbeatMs: 300,
  } as const
  return [1, 2, 3, 4].map(seed => {
    const scenario = syncScenario('far behind', {
      operations: 30,
      faults: ['crash', 'loss', 'reordering', 'duplication', 'partition'],
      tamper: () => withoutLog(machineOf(options)),
    })
    const { problem, trace } = runSchedule(scenario, scheduleOf(scenario, seed), { trace: true })
    expect(problem).toBeUndefined()
    return trace
  })
}

test('repeating interrupted steps gives an identical trace', slow, () => {
  const { machineOf, loads } = onDemand(true)
  expect(traces(machineOf)).toEqual(traces(sync))
  expect(loads).toEqual(expect.arrayContaining(['ranges by answer', 'fragments by fragment']))
})

test('under faults, only timers and messages of an extension load it', slow, () => {
  const { machineOf, loads } = onDemand()
  traces(machineOf)
  expect(loads).toEqual(expect.arrayContaining(['ranges by batch', 'fragments by batch']))
  expect(
    loads.filter(load => !/ by batch|sending by tick|ranges by (ask|answer)|fragments by (fragment|had)/.test(load)),
  ).toEqual([])
})
