// Runs real nodes on random schedules. Each of their steps must be a series of actions that `spec.ts` allows.

import { deepStrictEqual, strictEqual } from 'node:assert'
import { type CausalContext, hasSeen } from '../../../src/clocks/causal-context'
import type { ReplicaId } from '../../../src/clocks/replica-id'
import { confirmedOf, shownOf } from '../../../src/protocol/kernel/outbox-context'
import type { NodeMessage, NodeState } from '../../protocol/support/full-node'
import { carriedBy } from '../stories/messages'
import { createWorld, Doc, of, server } from '../stories/world'
import * as spec from './spec'

const names = [server, 'ann', 'bob']

function checkedWorld() {
  let state = spec.initial(2)
  const made: { id: ReplicaId; counter: number; key: string; isLocked: boolean }[] = []
  /** The memory of each node since its last write. The next write must save one of these. */
  const versions = state.nodes.map(({ memory }) => [memory])
  /** For each real message in flight, the number of messages of the specification that it stands for. */
  const counts = new Map<string, number[]>()
  const countsOf = (from: string, to: string) => counts.get(`${from} ${to}`) ?? []
  let next = { key: '', isLocked: false }

  function act(action: string, result: spec.Next): void {
    if (!result) throw new Error(`Not allowed: ${action}, in ${JSON.stringify(state)}`)
    state = result
    strictEqual(spec.brokenInvariant(state), undefined)
    for (const [at, { memory }] of state.nodes.entries())
      if (versions[at]!.at(-1) !== memory) versions[at]!.push(memory)
  }
  const setOf = (dots?: CausalContext) =>
    made.reduce((all, { id, counter }, at) => (dots && hasSeen(dots, id, counter) ? all | (1 << at) : all), 0)
  const dataOf = (node: NodeState): spec.Data => ({
    confirmed: setOf(confirmedOf(node, of).seen),
    rejected: setOf(node.outbox[of].ledger.voids),
    outbox: setOf(node.outbox[of].follower?.outbox.dots),
  })

  function meaningOf(message: NodeMessage, sender: NodeState): (spec.Up | spec.Down)[] {
    const carried = carriedBy(message, sender)
    const body = message.to === 'outbox' ? message.body : undefined
    if (carried)
      return [[sender.self === server ? 'confirmed' : body?.kind === 'repair' ? 'repair' : 'submit', setOf(carried)]]
    if (body?.kind === 'follow') return [['follow', setOf(body.claims[of].seen)]]
    if (body?.kind === 'voids' || body?.kind === 'saved')
      return [[body.kind === 'voids' ? 'rejected' : 'saved', setOf(body.dots)]]
    const isOpen = body?.kind === 'answer' && body.verdicts[of].action === 'open'
    return isOpen ? [['rejected', setOf(body.verdicts[of].ledger.voids)]] : []
  }

  const world = createWorld((name, event, effects) => {
    const at = names.indexOf(name)
    const { state: real, machine, disk } = world.hosts.get(name)!
    const memory = () => state.nodes[at]!.memory
    const peer = names.indexOf((event.from ?? event.peer) as string)
    if (event.kind === 'start') {
      act('crash', spec.crash(state, at))
      versions[at] = [memory()]
    } else if (event.kind === 'connected' && at === 0) {
      act('connect', spec.connect(state, peer))
      counts.set(`${name} ${names[peer]}`, []).set(`${names[peer]} ${name}`, [])
    } else if (event.kind === 'disconnected') act('disconnect', spec.disconnect(state, at || peer))
    else if (event.kind === 'request') {
      const { id, seen } = shownOf(real, of)
      made.push({ id, counter: seen.values[seen.ids.indexOf(id)]!.at(-1)!, ...next })
      act('write', spec.write(state, at, next.isLocked && world.rules.isLocked))
    } else if (event.kind === 'message')
      for (let left = countsOf(names[peer]!, name).shift()!; left > 0; left--)
        act('receive', at === 0 ? spec.serverReceives(state, peer) : spec.clientReceives(state, at))
    else if (event.kind === 'persisted') {
      // A second node opens the disk, so that the check does not rely on what the first believes.
      const start = {
        kind: 'start',
        members: [],
        epoch: 0,
        records: new Map(disk),
        damaged: [],
        wallMs: 1e12,
        monotonicMs: 0,
        random: 1,
      }
      const saved = dataOf(machine.step(machine.initial, start as never).state)
      const found = versions[at]!.findIndex(
        ({ confirmed, rejected, outbox }) =>
          confirmed === saved.confirmed &&
          rejected === saved.rejected &&
          (outbox & ~saved.outbox) === 0 &&
          (saved.outbox & ~outbox & ~confirmed) === 0,
      )
      const version = versions[at]![found]
      act(
        `${name} saves ${JSON.stringify(saved)}`,
        !!version && spec.save(state, at, saved.outbox & ~version.outbox, version),
      )
      versions[at]!.splice(0, found)
    }

    const now = dataOf(real)
    const gained = (field: keyof spec.Data) => now[field] & ~memory()[field]
    if (at === 0 && gained('rejected')) act('reject', spec.reject(state, gained('rejected')))
    if (at === 0 && gained('confirmed')) act('confirm', spec.confirm(state, gained('confirmed')))
    if (memory().outbox & ~now.outbox) act('forget', spec.forget(state, at, memory().outbox & ~now.outbox))
    for (const effect of effects) {
      if (['warning', 'error', 'disconnect'].includes(effect.kind)) throw new Error(JSON.stringify(effect))
      if (effect.kind !== 'send' || !world.lines.has(`${name} ${effect.to}`)) continue
      const meant = meaningOf(effect.message, real)
      countsOf(name, effect.to).push(meant.length)
      for (const each of meant)
        act(
          `${name} sends ${each}`,
          at === 0
            ? spec.serverSends(state, names.indexOf(effect.to), each as spec.Down)
            : spec.clientSends(state, at, each as spec.Up),
        )
    }
    deepStrictEqual(now, memory())
    // The application sees the confirmed changes and the outbox, without the rejected ones.
    const { cells, locked } = Doc.view(shownOf(real, of).state)
    const visible = made.filter((_, bit) => (now.confirmed | now.outbox) & ~now.rejected & (1 << bit))
    deepStrictEqual([...cells.keys(), ...locked.keys()].sort(), visible.map(({ key }) => key).sort())
  })

  return {
    world,
    state: () => state,
    write(name: string, isLocked: boolean) {
      next = { key: `k${made.length}`, isLocked }
      if (made.length < 30) world.change(name, edit => edit[isLocked ? 'locked' : 'cells'].set(next.key, name))
    },
    unlock() {
      world.rules.isLocked = false
      act('allow', spec.allowAll(state))
    },
  }
}

/** Runs one random schedule, and counts what happened. Throws if a node leaves the specification. */
export function followSchedule(seed: number): Record<string, number> {
  let random = seed * 2_654_435_761
  const below = (count: number) => {
    random = (Math.imul(random, 1_664_525) + 1_013_904_223) >>> 0
    return Math.floor((random / 2 ** 32) * count)
  }
  const { world, state, write, unlock } = checkedWorld()
  for (const name of names) world.start(name)
  for (let step = 0; step < 250; step++) {
    const [dice, name, client] = [below(200), names[below(3)]!, names[1 + below(2)]!]
    if (!world.lines.has(`${client} ${server}`) && dice % 5 === 0) world.connect(client)
    else if (dice < 14) write(client, below(4) === 0)
    else if (dice < 16) world.disconnect(client)
    else if (dice < 21) world.start(below(2) ? server : name)
    else if (dice < 22 && step > 150) unlock()
    else if (dice < 45) world.finishWrite(name)
    else if (dice < 100) world.fireTimer([name], 500)
    else if (dice < 150) world.deliver(client, server)
    else world.deliver(server, client)
  }
  for (const client of names.slice(1)) if (!world.lines.has(`${client} ${server}`)) world.connect(client)
  world.settle()
  const [first, ...others] = state().nodes
  for (const { memory } of others) deepStrictEqual(memory, first!.disk)
  return { changes: state().causes.length }
}
