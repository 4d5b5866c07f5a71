// Sync machines on a scripted network, whose messages wait until the test delivers them.

import {
  type AnyCrdt,
  type CausalContext,
  change,
  type Delta,
  type Edit,
  type Machine,
  type Replica,
  replica,
  replicaId,
  type SyncEffect,
  type SyncEvent,
  type SyncMessage,
  type SyncOptions,
  type SyncView,
  sync,
} from 'meldkit'

export interface Envelope {
  readonly from: string
  readonly to: string
  readonly message: SyncMessage
}

type Happening<T extends AnyCrdt> =
  SyncEvent<T> extends infer E ? (E extends SyncEvent<T> ? Omit<E, 'wallMs' | 'monotonicMs' | 'random'> : never) : never

interface NodeByHand<T extends AnyCrdt> {
  state: SyncView<T>
  timers: Map<string, number>
  effects: SyncEffect<T>[]
}

export function network<T extends AnyCrdt>(
  type: T,
  names: readonly string[],
  delivery: SyncOptions<T>['delivery'],
  options: Partial<SyncOptions<T>> = {},
  machineOf: typeof sync = sync,
) {
  const machine: Machine<SyncView<T>, SyncEvent<T>, SyncEffect<T>> = machineOf({ type, delivery, ...options })
  const nodes = new Map<string, NodeByHand<T>>()
  const inFlight: Envelope[] = []
  let nowMs = 0
  let starts = 0

  const nodeOf = (name: string): NodeByHand<T> => {
    const node = nodes.get(name)
    if (node === undefined) throw new Error(`No node ${name}.`)
    return node
  }

  const step = (name: string, event: Happening<T>): readonly SyncEffect<T>[] => {
    const node = nodeOf(name)
    const moment = { wallMs: nowMs, monotonicMs: nowMs, random: starts }
    const { state, effects } = machine.step(node.state, { ...moment, ...event } as SyncEvent<T>)
    node.state = state
    for (const effect of effects) {
      node.effects.push(effect)
      if (effect.kind === 'send') inFlight.push({ from: name, to: effect.to, message: effect.message })
      if (effect.kind === 'broadcast')
        for (const [i, to] of effect.to.entries())
          inFlight.push({ from: name, to, message: { ...effect.message, to: effect.lives[i] as number } })
      if (effect.kind === 'timer') node.timers.set(effect.timer, nowMs + effect.afterMs)
      if (effect.kind === 'cancel') node.timers.delete(effect.timer)
    }
    return effects
  }

  const deliver = ({ from, to, message }: Envelope) =>
    nodes.has(to) ? step(to, { kind: 'message', from, message }) : []

  /** Starts a node, or starts it again with what its disk holds. */
  const start = (name: string, disk?: Delta<T>, members = names, epoch = 1) => {
    starts++
    nodes.set(name, { state: machine.initial, timers: new Map(), effects: [] })
    const held: Replica<T> = replica(type, replicaId(name, starts), disk)
    return step(name, { kind: 'start', replica: held, members, epoch })
  }

  /** Delivers messages in order until none is left, dropping those that match `isLost`. */
  const run = (isLost: (envelope: Envelope) => boolean = () => false) => {
    for (let envelope = inFlight.shift(); envelope !== undefined; envelope = inFlight.shift())
      if (!isLost(envelope)) deliver(envelope)
  }

  /** Advances time and fires timers, without delivering messages. */
  const advance = (ms: number) => {
    nowMs += ms
    for (const [name, { timers }] of nodes)
      for (const [timer, atMs] of [...timers])
        if (atMs <= nowMs && timers.delete(timer)) step(name, { kind: 'timer', timer })
  }

  /** Lets time pass, timers and messages included. */
  const pass = (ms: number, isLost?: (envelope: Envelope) => boolean) => {
    const endMs = nowMs + ms
    for (;;) {
      run(isLost)
      let next: readonly [string, string, number] | undefined
      for (const [name, { timers }] of nodes)
        for (const [timer, atMs] of timers)
          if (atMs <= endMs && (next === undefined || atMs < next[2])) next = [name, timer, atMs]
      if (next === undefined) break
      nowMs = Math.max(nowMs, next[2])
      nodeOf(next[0]).timers.delete(next[1])
      step(next[0], { kind: 'timer', timer: next[1] })
    }
    nowMs = endMs
  }

  for (const name of names) start(name)
  return {
    start,
    step,
    run,
    pass,
    advance,
    deliver,
    inFlight,
    stop: (name: string) => nodes.delete(name),
    state: (name: string) => nodeOf(name).state,
    replica: (name: string) => nodeOf(name).state.replica,
    effects: (name: string) => nodeOf(name).effects,
    notes: (name: string) => nodeOf(name).effects.flatMap(effect => (effect.kind === 'note' ? [effect.note] : [])),
    change: (name: string, recipe: (edit: Edit<T>) => unknown) => {
      const [changed, delta] = change(type, nodeOf(name).state.replica, recipe)
      return step(name, { kind: 'made', replica: changed, delta })
    },
    saved: (name: string, seen: CausalContext = nodeOf(name).state.replica.seen) => step(name, { kind: 'saved', seen }),
  }
}
