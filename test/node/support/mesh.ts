// A server that forbids some fields, and clients that are connected to it and to each other, like the tabs of one user. Each connection keeps
// its order, but which message arrives next is drawn: a seed is a schedule. Every allowed change must be everywhere in the end, exactly once.

import {
  addWinsSet,
  encode,
  growOnlySet,
  list,
  lwwRegister,
  movableList,
  operationId,
  orMap,
  pnCounter,
  type Replica,
  richText,
  struct,
  text,
  view,
} from 'meldkit'
import type { ChangeFilter } from '../../../src/node/change-filter'
import { sendsOf } from '../../../src/node/rebase/partial-copies'
import type { NodeEffect, NodeEvent, NodeMachine, NodeMessage, NodeState } from './full-node'
import { decodeMessage, encodeMessage, node } from './full-node'

const pageWith = (note: ReturnType<typeof text>) =>
  struct({
    tags: addWinsSet<number>(),
    likes: pnCounter(),
    note,
    tasks: orMap(struct({ votes: pnCounter() })),
    locked: addWinsSet<number>(),
    marks: growOnlySet<number>(),
  })

/** What the note can be: each holds letters. */
export const sequences = {
  text: text(),
  richText: richText(),
  list: list<string>(),
  movableList: movableList<string>(),
  rows: list(lwwRegister('')),
  nested: orMap(struct({ text: text() })),
}
const lettersOf = (note: Edits): string[] => [...((note.get ? note.get('k')?.text : (note.text ?? note)) ?? '')]

const classes = ['eventual', 'causal'] as const
type Of = (typeof classes)[number]

export interface MeshOptions {
  /** Each client with the servers that it is connected to. */
  readonly clients: Readonly<Record<string, readonly string[]>>
  /** The servers, each with those that it is a client of. */
  readonly servers?: Readonly<Record<string, readonly string[]>>
  /** Which clients are connected to each other. */
  readonly tabs?: readonly string[]
  /** What each server forbids its clients; all of them forbid the same if left out. */
  readonly forbidden?: Readonly<Record<string, readonly string[]>>
  readonly edits?: number
  /** Clients mostly append to a note of this kind, and delete letters of their own. Many letters are then anchored to discarded ones. */
  readonly typing?: keyof typeof sequences
  /** Whether the nodes rely on their links, as stores do. */
  readonly isReliable?: boolean
  /** Who may stop and start again with its disk. */
  readonly restarting?: readonly string[]
  /** Those of them that may lose their disk by that. */
  readonly emptied?: readonly string[]
  /** Who may lose all connections, and find them again later. */
  readonly wandering?: readonly string[]
  /** The member that forgets writers who are gone, of whom there are this many at least. */
  readonly retiring?: { readonly by: string; readonly least: number }
}

// biome-ignore lint/suspicious/noExplicitAny: recipes of all fields
type Edits = any
type Happening = NodeEvent extends infer Event ? (Event extends unknown ? Omit<Event, 'wallMs' | 'monotonicMs' | 'random'> : never) : never // biome-ignore format: one line

/** Runs the schedule of a seed. Returns what is wrong in the end; undefined if nothing is. */
export function runMesh(
  {
    clients,
    servers = { server: [] },
    tabs = [],
    forbidden = {},
    edits = 40,
    restarting = [],
    emptied = [],
    wandering = [],
    retiring,
    typing,
    isReliable = retiring !== undefined,
  }: MeshOptions,
  seed: number,
): string | undefined {
  const Page = pageWith(sequences[typing ?? 'text'] as never)
  let drawn = (seed * 7919 + 13) % 2_147_483_647
  const draw = (n: number): number => {
    drawn = (drawn * 48_271) % 2_147_483_647
    return drawn % n
  }
  const up: Readonly<Record<string, readonly string[]>> = { ...servers, ...clients }
  const names = Object.keys(up)
  const machines = new Map<string, NodeMachine>()
  const states = new Map<string, NodeState>()
  const disks = new Map<string, Map<string, Uint8Array>>(names.map(name => [name, new Map()]))
  const timers = new Map<
    string,
    { readonly at: number; readonly name: string; readonly timer: string; detail: unknown }
  >()
  const links = new Map<string, { readonly to: string; readonly event: Happening }[]>()
  let now = 1

  /** Who has no connections. */
  const away = new Set<string>()
  const push = (from: string, to: string, event: Happening) => {
    if (from !== to && (away.has(from) || away.has(to))) return
    const link = `${from} ${to}`
    if (!links.has(link)) links.set(link, [])
    links.get(link)?.push({ to, event })
  }
  const happen = (name: string, event: Happening) => {
    const machine = machines.get(name)
    if (machine === undefined) return
    const moment = { wallMs: now, monotonicMs: now, random: draw(2_147_483_647) }
    const step = machine.step(states.get(name) as NodeState, { ...event, ...moment } as NodeEvent)
    states.set(name, step.state)
    for (const effect of step.effects) carry(name, effect)
  }
  const carry = (name: string, effect: NodeEffect) => {
    if (effect.kind === 'send') {
      const message: NodeMessage = decodeMessage(encodeMessage(effect.message))
      push(name, effect.to, { kind: 'message', from: name, message })
    } else if (effect.kind === 'broadcast') for (const each of sendsOf(effect) as NodeEffect[]) carry(name, each)
    else if (effect.kind === 'timer')
      timers.set(`${name} ${effect.timer}`, {
        at: now + effect.afterMs,
        name,
        timer: effect.timer,
        detail: effect.detail,
      })
    else if (effect.kind === 'cancel') timers.delete(`${name} ${effect.timer}`)
    else if (effect.kind === 'persist') {
      if (effect.value === undefined) disks.get(name)?.delete(effect.key)
      else disks.get(name)?.set(effect.key, effect.value)
      push(name, name, { kind: 'persisted', token: effect.token })
    } else if (effect.kind === 'disconnect') throw new Error(`${name} refused ${effect.peer}: ${effect.reason}`)
  }
  const linked = (name: string) =>
    names.filter(
      other =>
        other !== name &&
        machines.has(other) &&
        !away.has(other) &&
        (up[name]?.includes(other) || up[other]?.includes(name) || (tabs.includes(name) && tabs.includes(other))),
    )
  const roleOf = (name: string, peer: string) =>
    up[name]?.includes(peer) ? 'server' : up[peer]?.includes(name) ? 'client' : undefined
  const start = (name: string) => {
    const sync = isReliable ? { isReliable } : { heartbeatMs: 300, retryMs: 100 }
    const fields = forbidden[name] ?? ['locked', 'marks']
    const rule: ChangeFilter = ({ from, data }) =>
      up[name]?.includes(from) || !data.some(field => fields.includes(field)) ? undefined : 'locked'
    const old = retiring && { retireMs: 0, retireMin: retiring.least, compactMs: 30 }
    const options = {
      eventual: Page,
      causal: Page,
      strong: [],
      sync,
      ...(name in servers && { changeFilter: rule }),
      ...old,
    }
    const machine = node(options)({ id: name }) as unknown as NodeMachine
    machines.set(name, machine)
    states.set(name, machine.initial)
    happen(name, {
      kind: 'start',
      members: retiring ? [retiring.by] : [],
      epoch: 1,
      records: new Map(disks.get(name)),
      damaged: [],
    })
    away.delete(name)
    connect(name)
  }
  const connect = (name: string) => {
    for (const peer of linked(name)) {
      happen(peer, { kind: 'connected', peer: name, role: roleOf(peer, name) })
      happen(name, { kind: 'connected', peer, role: roleOf(name, peer) })
    }
  }
  const stop = (name: string) => {
    const peers = away.has(name) ? [] : linked(name)
    machines.delete(name)
    for (const [key, timer] of timers) if (timer.name === name) timers.delete(key)
    for (const link of links.keys()) if (link.split(' ').includes(name)) links.delete(link)
    for (const peer of peers) happen(peer, { kind: 'disconnected', peer: name })
  }
  /** Lets somebody lose all connections, or find them again. */
  const wander = (name: string) => {
    if (away.delete(name)) {
      connect(name)
      return
    }
    const peers = linked(name)
    away.add(name)
    for (const [link, events] of links)
      if (link.split(' ').includes(name)) links.set(link, link === `${name} ${name}` ? events : [])
    for (const peer of peers) {
      happen(peer, { kind: 'disconnected', peer: name })
      happen(name, { kind: 'disconnected', peer })
    }
  }
  /** Lets one message arrive, or a timer run out; false if none does before `endMs`. */
  const step = (endMs: number): boolean => {
    const busy = [...links.values()].filter(link => link.length > 0)
    const next = busy[draw(Math.max(1, busy.length))]?.shift()
    if (next !== undefined) {
      if (draw(8) === 0) now++
      happen(next.to, next.event)
      return true
    }
    const due = [...timers].sort(([, a], [, b]) => a.at - b.at)[0]
    if (due === undefined || due[1].at > endMs) return false
    timers.delete(due[0])
    now = Math.max(now, due[1].at)
    happen(due[1].name, { kind: 'timer', timer: due[1].timer, detail: due[1].detail })
    return true
  }

  for (const name of names) start(name)
  while (step(1000));
  const nothing = () => ({ likes: 0, letters: new Set<string>(), votes: 0, tags: new Set<number>() })
  const expected = { eventual: nothing(), causal: nothing() }
  const writers = Object.keys(clients)
  const authors = new Map<string, string>()
  const isFree = Object.keys(servers).every(name => forbidden[name]?.length === 0)
  for (let i = 0; i < edits; i++) {
    const of = classes[draw(typing ? 1 : 2)] as Of
    const name = writers[draw(writers.length)] as string
    const what = typing ? [1, 2, 2, 2, 2, 4, 4, 6][draw(8)] : draw(isFree ? 4 : 6)
    const at = draw(1000)
    const there = expected[of]
    const shown = view(Page, states.get(name)?.[of].sync.replica as never)
    const isRemoval = retiring !== undefined && !typing && draw(2) === 0
    const recipe = (edit: Edits) => {
      const note = () => (typing === 'nested' ? edit.note.at('k').text : edit.note)
      if (isRemoval && what === 0) {
        for (const tag of shown.tags) {
          edit.tags.remove(tag)
          there.tags.delete(tag)
        }
      } else if (isRemoval && what === 2) {
        for (const letter of shown.note) there.letters.delete(letter)
        edit.note.clear()
      } else if (what === 0) {
        edit.tags.add(i)
        there.tags.add(i)
      } else if (what === 1) {
        edit.likes.increment()
        there.likes++
      } else if (what === 2) {
        const letter = String.fromCodePoint(0x4e00 + i)
        if (typing === 'rows') note().push().set(letter)
        else note().insert(typing ? note().length : at % (note().length + 1), letter)
        authors.set(letter, name)
        there.letters.add(letter)
      } else if (what === 3) {
        edit.tasks.at('k').votes.increment()
        there.votes++
      } else if (what === 6) {
        const own = lettersOf(shown.note).findLast(letter => authors.get(letter) === name)
        for (const [index, letter] of [...lettersOf(shown.note).entries()].reverse())
          if (letter === own) note().delete(index, 1)
        there.letters.delete(own as string)
      } else if (what === 4) edit.locked.add(i)
      else edit.marks.add(i)
    }
    happen(name, { kind: 'request', operation: operationId('user', i + 1), request: { kind: 'change', of, recipe }, isRetry: false } as never) // biome-ignore format: one line
    for (let steps = draw(3) === 0 ? draw(40) : draw(3); steps > 0; steps--) step(now + 20)
    const wanderer = wandering[draw(6)]
    if (wanderer !== undefined && machines.has(wanderer)) wander(wanderer)
    const victim = restarting[draw(12)]
    if (victim === undefined) continue
    // What is on no disk yet would be lost.
    const isSaved = () =>
      classes.every(each => {
        const disk = states.get(victim)?.[each].disk
        return disk?.gathered === undefined && disk?.writing === undefined
      })
    while (!isSaved()) step(now + 1000)
    stop(victim)
    if (emptied.includes(victim) && draw(2) === 0) {
      disks.set(victim, new Map())
      now++
    }
    for (let steps = draw(10); steps > 0; steps--) step(now + 20)
    start(victim)
  }
  for (const name of [...away]) wander(name)
  for (const end = now + 15_000; step(end); );
  // The hidden original of a moved letter may have lost its content on some replicas only (docs/internals/sync.md).
  const fingerprintOf = (replica: Replica<typeof Page>): string =>
    typing
      ? JSON.stringify([replica.seen, lettersOf(view(Page, replica).note)])
      : Buffer.from(encode(Page, replica)).toString('hex')
  for (const of of classes) {
    const replicas = names.map(name => states.get(name)?.[of].sync.replica as never)
    for (const [at, replica] of replicas.entries()) {
      const { likes, note: sequence, tasks, tags, locked, marks } = view(Page, replica)
      const note = lettersOf(sequence)
      const votes = tasks.get('k')?.votes ?? 0
      const shown = textOf({ likes, letters: new Set(note), votes, tags })
      const right = textOf(expected[of])
      if (shown !== right) return `${of} data of ${names[at]} show ${shown} in place of ${right}`
      if (new Set(note).size < note.length) return `${of} data of ${names[at]} show a letter twice: ${note.join('')}`
      if (locked.size + marks.size > 0) return `${names[at]} has ${of} data that are forbidden`
      if (fingerprintOf(replica) !== fingerprintOf(replicas[0] as never))
        return `${of} data of ${names[0]} and ${names[at]} differ`
    }
  }
  return undefined
}

interface Shown {
  readonly likes: number
  readonly letters: ReadonlySet<string>
  readonly votes: number
  readonly tags: ReadonlySet<number>
}

function textOf({ letters, tags, ...counts }: Shown): string {
  return JSON.stringify({ ...counts, letters: [...letters].sort(), tags: [...tags].sort((a, b) => a - b) })
}
