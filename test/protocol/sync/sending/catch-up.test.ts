// Scripted tests of a peer that is far behind: its messages, their size, and message loss.

import {
  type AnyCrdt,
  addWinsSet,
  change,
  type Delta,
  decode,
  encode,
  lwwMap,
  lwwRegister,
  openStruct,
  pnCounter,
  randomFrom,
  randomInt,
  replica,
  view,
} from 'meldkit'
import { describe, expect, test } from 'vitest'
import { byDepth, slow } from '../../../support/depth'
import { type Envelope, network } from '../support/by-hand'
import { same } from '../support/same'

const Board = openStruct({ likes: pnCounter(), tags: addWinsSet<string>(), todos: lwwMap<string>() })
const entries = byDepth(6000, 6000, 100_000)
const full: Delta<typeof Board> = change(Board, replica(Board, 'maker'), ({ todos }) => {
  for (let i = 0; i < entries; i++) todos.set(`todo-${i}`, `text of ${i}`)
})[0]

/** Starts Alice and Bob from their disks, on a network that drops the messages matching `isLost`. */
function meeting(disks: readonly (Delta<typeof Board> | undefined)[], isLost?: (envelope: Envelope) => boolean) {
  const net = network(Board, [], 'causal')
  const names = ['alice', 'bob']
  names.forEach((name, i) => net.start(name, disks[i], names))
  let bytes = 0
  const kinds: Record<string, number> = {}
  net.pass(300_000, envelope => {
    const { message } = envelope
    kinds[message.kind] = (kinds[message.kind] ?? 0) + 1
    if ('bytes' in message) bytes += message.bytes.length
    if ('head' in message) bytes += message.head?.length ?? 0
    return isLost?.(envelope) ?? false
  })
  const both = [net.replica('alice'), net.replica('bob')] as const
  return { net, bytes, kinds, both, isOne: same(Board, both[0], both[1]) }
}

/** Loses one in `n` messages, by chance. */
const oneIn = (n: number, seed = 1) => {
  let random = randomFrom(seed)
  return () => {
    const [roll, next] = randomInt(random, n)
    random = next
    return roll === 0
  }
}

describe('a peer that has nothing', () => {
  test('gets everything in fragments, and sees nothing before it has all', slow, () => {
    const { bytes, kinds, both, isOne, net } = meeting([full, undefined])
    expect(isOne && view(Board, both[1]).todos.size).toBe(entries)
    console.log(`${entries} entries in fragments: ${bytes} bytes, snapshot ${encode(Board, full).length}.`, kinds)
    expect(bytes).toBeLessThan(1.3 * encode(Board, full).length)
    expect(kinds.fragment).toBeGreaterThan(4)
    expect(kinds.ask).toBeUndefined()
    expect(net.effects('bob').filter(({ kind }) => kind === 'joined').length).toBe(1)
  })

  test('gets it also when one in three messages is lost', slow, () => {
    const { isOne, net } = meeting([full, undefined], oneIn(3))
    expect(isOne).toBe(true)
    expect(net.notes('alice')).toContain('sent again')
  })

  /** Starts a transfer, and holds back the messages of one kind. */
  function heldBack(kind: Envelope['message']['kind']) {
    const net = network(Board, [], 'causal')
    net.start('alice', full, ['alice', 'bob'])
    net.start('bob', undefined, ['alice', 'bob'])
    const held: Envelope[] = []
    net.run(envelope => envelope.message.kind === kind && held.push(envelope) > 0)
    return { net, first: held[0] as Envelope }
  }

  test('refuses a fragment that it has no memory for', () => {
    const { net, first } = heldBack('fragment')
    const room = { bytes: 100, option: 'limits.storeBytesMax' }
    const effects = net.step('bob', { kind: 'message', from: 'alice', message: first.message, room })
    expect(JSON.stringify(effects)).toContain('at most 100 bytes of memory')
  })

  test('does not advance a transfer with the progress of another one', () => {
    const { net, first } = heldBack('had')
    const before = net.state('alice')
    net.deliver({ ...first, message: { ...first.message, upTo: 99 } as Envelope['message'] })
    expect(net.state('alice') === before).toBe(true)
    net.deliver(first)
    expect(net.state('alice') === before).toBe(false)
  })

  test('gets everything even if it makes changes meanwhile', slow, () => {
    const [busy] = change(Board, replica(Board, 'carol'), ({ todos, likes }) => {
      todos.set('todo-1', 'mine')
      likes.increment(2)
    })
    const { isOne, both } = meeting([full, busy])
    expect(isOne && view(Board, both[0]).likes).toBe(2)
  })
})

describe('two diverged replicas without logs', slow, () => {
  const copy = (id: string) => replica(Board, id, decode(Board, encode(Board, full)))
  const [left] = change(Board, copy('carol'), ({ todos, tags, likes }) => {
    for (let i = 0; i < 8; i++) todos.set(`new ${i}`, 'tea')
    todos.delete('todo-17')
    tags.add('a')
    likes.increment()
  })
  const [right] = change(Board, copy('dave'), ({ todos }) => {
    todos.set('todo-99', 'other')
    todos.delete('todo-471')
  })

  test.each([
    ['one lacks ten', left, full],
    ['the other lacks ten', full, left],
    ['both lack some', left, right],
  ] as const)('%s: a few queries find the exact difference', (_, one, other) => {
    const { bytes, kinds, isOne } = meeting([one, other])
    console.log(`${entries} entries, ${bytes} bytes.`, kinds)
    expect(isOne).toBe(true)
    expect(kinds.ask).toBeLessThanOrEqual(5)
    expect(kinds.fragment).toBeUndefined()
    expect(bytes).toBeLessThan(16 * 1024)
  })

  test('also when one in three messages is lost, or every second answer', () => {
    expect(meeting([left, right], oneIn(3)).isOne).toBe(true)
    const lost = oneIn(2)
    expect(meeting([left, right], ({ message }) => message.kind === 'answer' && lost()).isOne).toBe(true)
  })

  test('converge while one keeps writing', () => {
    const net = network(Board, [], 'causal')
    const names = ['alice', 'bob']
    net.start('alice', left, names)
    net.start('bob', right, names)
    for (let i = 0; i < 20; i++) {
      net.change(i % 2 === 0 ? 'alice' : 'bob', ({ todos }) => todos.set(`while ${i}`, 'x'))
      net.pass(3)
    }
    net.pass(20_000)
    expect(same(Board, net.replica('alice'), net.replica('bob'))).toBe(true)
  })
})

describe('two schema versions', () => {
  const Later = openStruct({ ...(Object.fromEntries(Board.children) as typeof fields), note: lwwRegister('') })
  const fields = { likes: pnCounter(), tags: addWinsSet<string>(), todos: lwwMap<string>() }

  test('unreadable data is not merged, and sets needsUpgrade', slow, () => {
    const [noted] = change(Later, replica(Later, 'carol', decode(Later, encode(Board, full))), ({ note }) =>
      note.set('hi'),
    )
    const [older, newer] = [network(Board, ['bob'], 'causal'), network<AnyCrdt>(Later, ['alice'], 'causal')]
    older.start('bob', full, ['alice', 'bob'])
    newer.start('alice', noted, ['alice', 'bob'])
    for (let i = 0; i < 30; i++) {
      older.pass(100, envelope => newer.deliver(envelope).length >= 0)
      newer.pass(100, envelope => older.deliver(envelope).length >= 0)
    }
    expect(older.state('bob').peers.get('alice')?.needsUpgrade).toBe(true)
    expect(same(Board, older.replica('bob'), full)).toBe(true)
    expect(older.effects('bob').some(({ kind }) => kind === 'refused')).toBe(false)
    expect(newer.effects('alice').some(({ kind }) => kind === 'refused')).toBe(false)
  })
})
