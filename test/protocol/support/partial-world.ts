// Two servers, a client that reads everything, and clients that may not read some fields, with changing connections.
// Every word names its field, so that messages can be searched for leaks.

import { addWinsSet, encode, lwwMap, openStruct, text, view } from 'meldkit'
import { fieldSet, withoutFields } from '../../../src/protocol/base/field-set'
import { shownOf } from '../../../src/protocol/kernel/outbox-context'
import type { NodeMachine } from './full-node'
import { asClient } from './full-node'
import { type Network, network, textOf } from './pair'

export const fields = ['a', 'b', 'c'] as const
export type Field = (typeof fields)[number]
export const classes = ['eventual', 'causal'] as const
export type Of = (typeof classes)[number]
const boards = {
  eventual: openStruct({ 'eventual a': addWinsSet<string>(), 'eventual b': lwwMap<string>(), 'eventual c': text() }),
  causal: openStruct({ 'causal a': addWinsSet<string>(), 'causal b': lwwMap<string>(), 'causal c': text() }),
}
const namesOf = (denied: readonly Field[]) => classes.flatMap(of => denied.map(field => `${of} ${field}`)).sort()

/** The nodes. A client may read every field that is not listed for it. */
export const servers = ['one', 'two'] as const
export const clients = ['full', 'ann', 'bob', 'cy'] as const
export type Name = (typeof servers)[number] | (typeof clients)[number]
export type Rights = { [client: string]: readonly Field[] }
export const firstRights = (): Rights => ({ full: [], ann: ['a'], bob: ['a'], cy: ['a', 'b'] })

export interface PartialWorld {
  readonly net: Network
  readonly rights: Rights
  /** Opens or closes the connection between two. */
  readonly connect: (one: Name, other: Name) => void
  readonly disconnect: (one: Name, other: Name) => void
  /** Sets the fields that a client may not read. */
  readonly permit: (client: Name, denied: readonly Field[]) => void
  readonly restart: (name: Name) => void
  /** Adds a word to some fields in one change, as far as the writer has them. */
  readonly write: (name: Name, of: Of, into: readonly Field[]) => void
  /** Removes a word that the writer sees. */
  readonly remove: (name: Name, of: Of, field: Field, pick: number) => void
  readonly run: (ms: number) => void
  /** Words that must be there: all that were written and removed by nobody. */
  readonly expected: (of: Of, field: Field) => readonly string[]
  readonly shown: (name: Name, of: Of, field: Field) => readonly string[]
  /** Omits the words whose writer lost its read permission before they reached a server. */
  readonly sure: (words: readonly string[]) => readonly string[]
  readonly bytes: (name: Name, of: Of, without: readonly Field[]) => string
  /** Messages that held what their receiver must not read. */
  readonly leaks: readonly string[]
}

const wordOf = (field: Field, of: Of, n: number) => `<${field}${of[0]}${n}>`

/** Wraps the machine of a node, to inject a bug. */
export type Wrap = (machine: NodeMachine) => NodeMachine

export interface WorldOptions {
  readonly wrap?: Wrap
  /** True to keep no logs and treat all states as large, which forces fragments and range comparison. */
  readonly isFar?: boolean
  /** A client that treats its partial data as complete, ignoring the server. */
  readonly liar?: Name
}

export function partialWorld({ wrap, isFar = false, liar }: WorldOptions = {}): PartialWorld {
  const sync = { isReliable: true, ...(isFar && { largeEntries: 1, outboxMax: 2 }) }
  const options = { ...boards, strong: [], compactMs: 3000, compactDots: 5, sync }
  const net = network(options, wrap)
  const rights = firstRights()
  const links = new Set<string>()
  const written = new Map<string, readonly string[]>()
  const removed = new Set<string>()
  /** Words that each client has written or removed. */
  const mine = new Map<string, readonly string[]>()
  const unsure = new Set<string>()
  const leaks: string[] = []
  const own = (key: string, word: string) => mine.set(key, [...(mine.get(key) ?? []), word])
  const isServer = (name: Name) => (servers as readonly string[]).includes(name)
  const start = (name: Name) =>
    net.start(name, servers, { ...options, topology: isServer(name) ? { authorizes: true } : asClient } as never)
  const pair = (one: string, other: string) => [one, other].sort().join(' ')
  const lacks = (name: string) => rights[name] ?? []
  let [count, looked] = [0, 0]

  /** Checks the messages since the last call against the current permissions. */
  const look = (isHidden = (_from: string, to: string, field: Field) => lacks(to).includes(field)) => {
    for (; looked < net.sent.length; looked++) {
      const { from, to, message } = net.sent[looked]!
      if (!links.has(pair(from, to))) continue
      const content = textOf(message)
      for (const field of fields)
        if (isHidden(from, to, field) && content.includes(`<${field}`)) leaks.push(`${field} from ${from} to ${to}`)
    }
  }
  const opened = (name: Name, peer: Name) => {
    if (isServer(name) === isServer(peer)) return [name, { kind: 'connected', hasOutbox: true, peer }] as const
    if (name === liar) return [name, { kind: 'connected', hasOutbox: true, peer, role: 'server' }] as const
    const client = isServer(name) ? peer : name
    const role = isServer(name) ? 'client' : 'server'
    return [name, { kind: 'connected', hasOutbox: true, peer, role, hidden: namesOf(lacks(client)) }] as const
  }
  const disconnect = (one: Name, other: Name) => {
    look()
    if (!links.delete(pair(one, other))) return
    net.cutPairs.add(pair(one, other))
    net.deliverAll([
      [one, { kind: 'disconnected', peer: other }],
      [other, { kind: 'disconnected', peer: one }],
    ])
    look()
  }
  const connect = (one: Name, other: Name) => {
    look()
    if (one === other || links.has(pair(one, other))) return
    // Other clients could not verify its claims.
    if ([one, other].includes(liar as Name) && !isServer(one) && !isServer(other)) return
    links.add(pair(one, other))
    net.cutPairs.delete(pair(one, other))
    net.deliverAll([opened(one, other), opened(other, one)])
    look()
  }
  const linked = (name: Name) => [...servers, ...clients].filter(other => links.has(pair(name, other)))
  const contentOf = (name: Name, of: Of, field: Field): unknown =>
    (view(boards[of] as never, shownOf(net.state(name), of) as never) as never)[`${of} ${field}`]
  const shown = (name: Name, of: Of, field: Field): readonly string[] => {
    const value = contentOf(name, of, field)
    const words =
      field === 'a'
        ? [...(value as Set<string>)]
        : field === 'b'
          ? [...(value as Map<string, string>).keys()]
          : String(value).match(/<[^>]*>/g)
    return [...(words ?? [])].sort()
  }
  // biome-ignore lint/suspicious/noExplicitAny: each field has mutators of its own.
  const change = (name: Name, of: Of, recipe: (edit: any) => void): boolean => {
    const outcome = net.ask(name, { kind: 'change', of, recipe: recipe as never })
    look()
    return outcome?.kind === 'ok'
  }

  for (const name of [...servers, ...clients]) {
    for (const other of [...servers, ...clients]) if (name < other) net.cutPairs.add(pair(name, other))
    start(name)
  }
  return {
    net,
    rights,
    leaks,
    connect,
    disconnect,
    permit(client, denied) {
      look()
      const before = lacks(client)
      // Unsent changes of a field are lost with the permission to read it.
      for (const field of denied)
        for (const of of classes)
          for (const word of mine.get(`${client} ${of} ${field}`) ?? [])
            if (servers.every(server => shown(server, of, field).includes(word) === removed.has(word))) unsure.add(word)
      rights[client] = denied
      // The connections stay open, and the client learns of it after the messages in flight.
      for (const server of linked(client).filter(isServer)) {
        net.later(client, { kind: 'disconnected', peer: server })
        const [name, event] = opened(client, server)
        net.later(name, event)
        net.deliverAll([[server, { kind: 'disconnected', peer: client }], opened(server, client)])
      }
      // Other clients cannot know at once what the server has decided.
      look((from, to, field) => lacks(to).includes(field) && (isServer(from as Name) || before.includes(field)))
    },
    restart(name) {
      const peers = linked(name)
      net.run(2)
      for (const peer of peers) disconnect(name, peer)
      net.stop(name)
      start(name)
      for (const peer of peers) connect(name, peer)
    },
    write(name, of, into) {
      const allowed = into.filter(field => name === liar || !lacks(name).includes(field))
      if (allowed.length === 0) return
      const n = ++count
      const words = allowed.map(field => [field, wordOf(field, of, n)] as const)
      const isMade = change(name, of, edit => {
        for (const [field, word] of words) {
          const part = edit[`${of} ${field}`]
          if (field === 'a') part.add(word)
          else if (field === 'b') part.set(word, word)
          else part.insert(0, word)
        }
      })
      if (!isMade) return
      for (const [field, word] of words) {
        written.set(`${of} ${field}`, [...(written.get(`${of} ${field}`) ?? []), word])
        own(`${name} ${of} ${field}`, word)
        if (name === liar) unsure.add(word)
      }
    },
    remove(name, of, field, pick) {
      const words = shown(name, of, field)
      const word = words[pick % Math.max(1, words.length)]
      if (word === undefined || lacks(name).includes(field)) return
      removed.add(word)
      if (name === liar) unsure.add(word)
      own(`${name} ${of} ${field}`, word)
      change(name, of, edit => {
        const part = edit[`${of} ${field}`]
        if (field === 'a') part.remove(word)
        else if (field === 'b') part.delete(word)
        else part.delete(String(contentOf(name, of, field)).indexOf(word), word.length)
      })
    },
    run(ms) {
      net.run(ms)
      look()
    },
    expected: (of, field) =>
      (written.get(`${of} ${field}`) ?? []).filter(word => !removed.has(word) && !unsure.has(word)).sort(),
    shown,
    sure: words => words.filter(word => !unsure.has(word)),
    bytes(name, of, without) {
      const replica = withoutFields(boards[of], shownOf(net.state(name), of), fieldSet(namesOf(without)))
      return Buffer.from(encode(boards[of], replica as never)).toString('hex')
    },
  }
}
