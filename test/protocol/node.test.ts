// Scripted tests of nodes: local changes, storage, strong data, members and status.

import {
  addWinsSet,
  type Edit,
  isReached,
  lwwRegister,
  type OperationId,
  operationId,
  pnCounter,
  register,
  struct,
  view,
} from 'meldkit'
import { describe, expect, test } from 'vitest'
import { valueIn, withChange } from '../../src/guarantees/strong/register/field-data'
import type { NodeReply } from '../../src/protocol/kernel/node-event'
import { receiptIn, status } from '../../src/protocol/status'
import { slow } from '../support/depth'
import type { NodeRequest } from './support/full-node'
import { type Network, network } from './support/pair'

const Board = struct({ tags: addWinsSet<string>(), likes: pnCounter(), title: lwwRegister('') })
const options = { eventual: Board, causal: Board, strong: ['stock', 'list'], compactMs: 20_000, compactDots: 1 }
const members = ['ann', 'bob', 'cy']

function started(names: readonly string[] = members): Network {
  const net = network(options)
  for (const name of names) net.start(name, members)
  net.run(50)
  return net
}

const tag = (text: string, of: 'eventual' | 'causal' = 'eventual'): NodeRequest => ({
  kind: 'change',
  of,
  recipe: edit => (edit as { tags: { add(tag: string): void } }).tags.add(text),
})
const untag = (text: string): NodeRequest => ({
  kind: 'change',
  of: 'eventual',
  recipe: edit => (edit as { tags: { remove(tag: string): void } }).tags.remove(text),
})
const tags = (net: Network, name: string, of: 'eventual' | 'causal' = 'eventual') =>
  [...view(Board, net.state(name)[of].sync.replica as never).tags].sort()
const operationOf = (outcome: ReturnType<Network['ask']>): OperationId => {
  if (outcome?.kind !== 'ok') throw new Error(`expected ok, got ${JSON.stringify(outcome)}`)
  return (outcome.value as Extract<NodeReply, { kind: 'changed' }>).operation as OperationId
}

describe('local changes', () => {
  test('are answered at once, and their receipt grows', () => {
    const net = started()
    net.writes.areDone = false
    const operation = operationOf(net.ask('ann', tag('tea')))
    expect(tags(net, 'ann')).toEqual(['tea'])
    expect(receiptIn(net.state('ann'), operation).isSaved).toBe(false)
    net.run(20)
    expect(tags(net, 'bob')).toEqual(['tea'])
    expect(receiptIn(net.state('ann'), operation).by).toEqual([])
  })

  test('are found by operation after a restart', () => {
    const net = started()
    const operation = operationOf(net.ask('ann', tag('tea', 'causal')))
    net.run(3000)
    expect(isReached(receiptIn(net.state('ann'), operation), 'all')).toBe(true)
    net.stop('ann')
    net.start('ann', members)
    expect(receiptIn(net.state('ann'), operation)).toMatchObject({ isSaved: true })
    net.run(3000)
    expect(receiptIn(net.state('ann'), operation).by).toEqual(members)
  })

  test('change nothing when their recipe throws, or does nothing', () => {
    const net = started()
    const before = net.state('ann').eventual.sync.replica
    const thrown = net.ask('ann', {
      kind: 'change',
      of: 'eventual',
      recipe: edit => {
        ;(edit as { tags: { add(tag: string): void } }).tags.add('half')
        throw new Error('no')
      },
    })
    expect(thrown).toMatchObject({ kind: 'failed' })
    expect(net.ask('ann', { kind: 'change', of: 'eventual', recipe: () => undefined })).toMatchObject({
      value: { operation: undefined, kind: 'changed' },
    })
    expect(net.state('ann').eventual.sync.replica).toBe(before)
  })

  test('are not applied twice by a retry', () => {
    const net = started()
    expect(net.ask('ann', tag('tea'), { isRetry: true })).toMatchObject({ kind: 'unknown' })
    expect(tags(net, 'ann')).toEqual([])
  })
})

describe('the disk', () => {
  test('holds few records, whatever was written', slow, () => {
    const net = started(['ann'])
    for (let i = 0; i < 200; i++) {
      net.ask('ann', tag(`tag ${i}`))
      net.run(1)
    }
    expect([...net.disk('ann').keys()].filter(key => key.startsWith('eventual/')).length).toBeLessThan(12)
    net.stop('ann')
    net.start('ann', members)
    expect(tags(net, 'ann').length).toBe(200)
    expect(net.state('ann').eventual.sync.replica.id).not.toBe('ann')
  })

  test('a damaged record is skipped, reported, and restored from peers', () => {
    const net = started()
    for (const each of ['a', 'b', 'c', 'd', 'e', 'f', 'g']) {
      net.ask('ann', tag(each, 'causal'))
      net.run(100)
    }
    net.stop('ann')
    const keys = [...net.disk('ann').keys()].filter(key => key.startsWith('causal/'))
    const first = net.disk('ann').get(keys[0]!)!
    net.disk('ann').set(
      keys[0]!,
      first.map((byte, i) => (i === 12 ? byte ^ 1 : byte)),
    )
    net.start('ann', members)
    // Later records are skipped too, because their causes may be missing.
    expect(tags(net, 'ann', 'causal')).toEqual([])
    expect(status(net.state('ann')).damaged).toEqual([keys[0]])
    net.run(5000)
    expect(tags(net, 'ann', 'causal')).toEqual(['a', 'b', 'c', 'd', 'e', 'f', 'g'])
  })

  // Treating it as damage would skip later records that were reported as saved.
  test('a torn deletion of a causal record loses no later records', () => {
    const net = started(['ann'])
    net.ask('ann', tag('a', 'causal'))
    net.run(1)
    const first = net.disk('ann').get('causal/1')!
    net.ask('ann', tag('b', 'causal'))
    net.run(1)
    // The second record has replaced the first, which is still on disk.
    const records = new Map([['causal/1', first], ...net.disk('ann')])
    expect([...records.keys()].filter(key => key.startsWith('causal/')).sort()).toEqual(['causal/1', 'causal/2'])
    net.dispatch('ann', { kind: 'start', members: ['ann'], epoch: 1, records, damaged: ['causal/1'] })
    expect(tags(net, 'ann', 'causal')).toEqual(['a', 'b'])
    expect(status(net.state('ann')).damaged).toEqual([])
  })

  test('an acceptor that lost its record has no vote', () => {
    const net = started()
    const write: NodeRequest = { kind: 'update', key: 'stock', change: () => ({ data: { stock: 1 }, result: null }) }
    expect(net.ask('ann', write)).toMatchObject({ kind: 'ok' })
    net.stop('cy')
    net.disk('cy').set('strong/stock', new Uint8Array([1, 2, 3, 4, 5, 6]))
    net.start('cy', members)
    net.stop('bob')
    expect(net.ask('ann', { kind: 'read', key: 'stock' })).toBeUndefined()
    net.run(10_000)
    net.start('bob', members)
    net.run(3000)
    expect(net.ask('ann', { kind: 'read', key: 'stock' })).toMatchObject({ value: { data: { stock: 1 } } })
  })
})

describe('strong data', () => {
  test('is the same on all members, and fails without a majority', slow, () => {
    const net = started()
    const sell: NodeRequest = {
      kind: 'update',
      key: 'stock',
      change: data => ({ data: { stock: ((data.stock as number | undefined) ?? 10) - 1 }, result: 'sold' }),
    }
    expect(net.ask('ann', sell)).toMatchObject({ kind: 'ok', value: { result: 'sold', version: 1 } })
    expect(net.ask('bob', { kind: 'read', key: 'stock' })).toMatchObject({ value: { data: { stock: 9 } } })
    net.cut.add('ann')
    expect(net.ask('ann', { kind: 'read', key: 'stock' })).toBeUndefined()
    net.run(20_000)
    expect(net.state('ann').strong.running).toEqual([])
    expect(net.ask('bob', sell)).toMatchObject({ value: { version: 2 } })
  })

  test('does not report a retried operation as failed, since another node may have applied it', () => {
    const net = started()
    net.cut.add('ann')
    const update: NodeRequest = { kind: 'update', key: 'stock', change: data => ({ data, result: null }) }
    const requests = [update, update, { kind: 'members', add: ['dan'], remove: [] }] as const
    requests.forEach((request, at) => {
      const asked = { kind: 'request', operation: operationId(`till${at}`, 1), request } as const
      for (const isRetry of [false, true]) net.dispatch('ann', { ...asked, isRetry })
    })
    net.run(30_000)
    expect(requests.map((_, at) => net.reply(`till${at}`)?.kind)).toEqual(['unknown', 'unknown', 'unknown'])
  })

  test('keeps a queued operation waiting for a majority while members refuse', slow, () => {
    const net = started()
    const put = (stock: number): NodeRequest => {
      return { kind: 'update', key: 'stock', change: () => ({ data: { stock }, result: null }), otherwise: 'queue' }
    }
    net.ask('ann', put(1))
    const others = ['bob', 'cy']
    const records = others.map(name => net.disk(name).get('strong/stock')!)
    const restart = (bytes: readonly Uint8Array[]) =>
      others.forEach((name, i) => {
        net.stop(name)
        net.disk(name).set('strong/stock', bytes[i]!)
        net.start(name, members)
      })
    restart(records.map(() => new Uint8Array()))
    expect(net.ask('ann', put(2), { id: 'patient' })).toBeUndefined()
    net.run(5000)
    expect(net.reply('patient')).toBeUndefined()
    restart(records)
    net.run(5000)
    expect(net.reply('patient')).toMatchObject({ kind: 'ok' })
  })

  test('may be of any type', () => {
    const net = started()
    const List = addWinsSet<string>()
    const add = (text: string): NodeRequest => ({
      kind: 'update',
      key: 'list',
      change: data => ({
        data: withChange({ name: 'list', type: List }, data, (edit: Edit<typeof List>) => edit.add(text)),
        result: null,
      }),
    })
    net.ask('ann', add('tea'))
    net.ask('bob', add('jam'))
    const read = net.ask('cy', { kind: 'read', key: 'list' })
    const { data } = (read as unknown as { value: Extract<NodeReply, { kind: 'data' }> }).value
    expect([...(valueIn({ name: 'list', type: List }, data as never) as Iterable<string>)].sort()).toEqual([
      'jam',
      'tea',
    ])
    expect(valueIn({ name: 'stock', type: register(10) }, {})).toBe(10)
  })

  test('fails for an unknown key, and for a change that throws', () => {
    const net = started()
    expect(net.ask('ann', { kind: 'read', key: 'nothing' })).toMatchObject({ kind: 'failed' })
    const bad: NodeRequest = {
      kind: 'update',
      key: 'stock',
      change: () => ({ data: { stock: Number.NaN }, result: null }),
    }
    expect(net.ask('ann', bad)).toMatchObject({ kind: 'failed' })
  })
})

describe('members', () => {
  test('change, and all registers are transferred', () => {
    const net = started()
    net.ask('ann', { kind: 'update', key: 'stock', change: () => ({ data: { stock: 5 }, result: null }) })
    net.start('dan', [])
    net.run(10)
    const changed = net.ask('ann', { kind: 'members', add: ['dan'], remove: ['ann', 'bob'] })
    expect(changed).toMatchObject({ value: { epoch: 3, members: ['cy', 'dan'] } })
    for (const name of ['ann', 'bob']) net.stop(name)
    expect(net.ask('dan', { kind: 'read', key: 'stock' })).toMatchObject({ value: { data: { stock: 5 } } })
    net.start('ann', members)
    expect(status(net.state('ann'))).toMatchObject({ isRemoved: true, isMember: false, epoch: 3 })
    expect(net.ask('ann', { kind: 'read', key: 'stock' })).toMatchObject({ kind: 'failed' })
  })

  test(
    'are not settled before the transfer is complete, even by a member that missed the previous change',
    slow,
    () => {
      const net = started()
      net.ask('ann', { kind: 'update', key: 'stock', change: () => ({ data: { stock: 5 }, result: null }) })
      const next = ['eve', 'fay', 'gil']
      for (const name of ['dan', ...next]) net.start(name, [])
      const push = net.sent.push.bind(net.sent)
      net.sent.push = (...sent) => {
        const [{ from, message }] = sent as [(typeof net.sent)[number]]
        const { strong, members } = net.state(from)
        const isSettling = strong.running.some(({ work }) => work.kind === 'settle')
        // Ann is cut off when it is about to settle the first change, and bob when it is about to carry data over for
        // the second.
        if (from === 'ann' && isSettling && members.epoch === 2) net.cut.add('ann')
        if (from === 'bob' && message.to === 'strong' && members.epoch === 4) net.cut.add('bob')
        return push(...sent)
      }
      net.ask('ann', { kind: 'members', add: ['dan'], remove: [] })
      net.run(5000)
      expect(['ann', 'bob'].map(name => net.state(name).members.epoch)).toEqual([2, 3])
      net.ask('bob', { kind: 'members', add: next, remove: [...members, 'dan'] })
      net.sent.push = push
      net.cut.delete('ann')
      net.run(300)
      net.cut.delete('bob')
      net.run(5000)
      expect(net.state('eve').members).toMatchObject({ epoch: 5, members: next })
      expect(net.ask('eve', { kind: 'read', key: 'stock' })).toMatchObject({ value: { data: { stock: 5 } } })
    },
  )

  test('need no transfer of registers that clients have read or changed in the joint epoch', slow, () => {
    const net = started()
    net.start('dan', [])
    net.run(10)
    for (const name of ['cy', 'dan']) net.cut.add(name)
    net.ask('ann', { kind: 'members', add: ['dan'], remove: [] }, { id: 'admin' })
    while (net.reply('admin') === undefined) net.run(1)
    net.run(10_000)
    // The attempts of ann and bob overlap, and hardly ever pause together.
    net.cut.add('bob')
    for (let ms = 0; ms < 60_000 && net.state('ann').strong.running.length > 0; ms++) net.run(1)
    expect(net.state('ann').strong.running).toEqual([])
    expect(net.reply('admin')).toMatchObject({ kind: 'unknown' })
    net.cut.clear()
    // Only ann reaches a majority, so only ann transfers data.
    for (const pair of ['bob cy', 'bob dan', 'cy dan']) net.cutPairs.add(pair)
    net.ask('ann', { kind: 'read', key: 'stock' }, { id: 'reader' })
    net.ask(
      'ann',
      { kind: 'update', key: 'list', change: () => ({ data: { list: 1 }, result: null }) },
      { id: 'writer' },
    )
    while (net.reply('reader') === undefined || net.reply('writer') === undefined) net.run(1)
    expect(net.state('ann').strong.move).toMatchObject({ left: ['/members'] })
    net.run(3000)
    expect(net.state('ann').members).toMatchObject({ epoch: 3, members: [...members, 'dan'], next: undefined })
  })

  test('that form no quorum system are refused, and a later change succeeds', () => {
    const net = started()
    const add = (...names: readonly string[]) => net.ask('ann', { kind: 'members', add: names, remove: [] })
    const many = Array.from({ length: 62 }, (_, i) => `tab ${i}`)
    for (const names of [[''], ['dan', 'dan'], many]) expect(add(...names)).toMatchObject({ kind: 'failed' })
    net.start('dan', [])
    expect(add('dan')).toMatchObject({ value: { epoch: 3, members: [...members, 'dan'] } })
  })

  test('a member removed while offline is notified, and its changes are not merged', () => {
    const net = started()
    net.cut.add('cy')
    net.ask('cy', tag('unsynced'))
    net.ask('ann', { kind: 'members', add: [], remove: ['cy'] })
    net.run(5000)
    net.cut.delete('cy')
    net.run(5000)
    expect(net.notes).toContain('removed member refused')
    expect(status(net.state('cy')).isRemoved).toBe(true)
    expect(tags(net, 'ann')).toEqual([])
  })

  test('a removed member ends its queued operations', () => {
    const net = started()
    net.cut.add('cy')
    const put: NodeRequest = {
      kind: 'update',
      key: 'stock',
      change: data => ({ data, result: null }),
      otherwise: 'queue',
    }
    const ids = ['first', 'second', 'third']
    for (const id of ids) net.ask('cy', put, { id, isRetry: id === 'third' })
    net.ask('ann', { kind: 'members', add: [], remove: ['cy'] })
    net.run(5000)
    net.cut.delete('cy')
    net.run(5000)
    expect(status(net.state('cy')).isRemoved).toBe(true)
    expect(ids.map(id => net.reply(id)?.kind)).toEqual(['failed', 'failed', 'unknown'])
    for (const id of ids)
      expect(net.reply(id)).toMatchObject({ reason: expect.stringContaining('with a new replica name') })
  })

  test('a removed member keeps its unique edits, and restores nothing that was deleted meanwhile', slow, () => {
    const net = started()
    for (const each of ['old', 'gone']) net.ask('ann', tag(each))
    net.run(3000)
    net.cut.add('cy')
    net.ask('cy', tag('mine'))
    net.ask('cy', untag('old'))
    net.ask('cy', {
      kind: 'change',
      of: 'eventual',
      recipe: edit => (edit as { likes: { increment(by: number): void } }).likes.increment(3),
    })
    net.run(100)
    net.ask('ann', { kind: 'members', add: [], remove: ['cy'] })
    net.ask('ann', untag('gone'))
    net.ask('bob', tag('theirs'))
    net.run(60_000)
    // It reopens under a new name, with its old data.
    const ghost = net.state('cy').eventual.sync.replica
    net.stop('cy')
    net.start('cy2', ['ann', 'bob'])
    net.run(5000)
    expect(tags(net, 'cy2')).toEqual(['old', 'theirs'])
    expect(net.ask('cy2', { kind: 'offer', of: 'eventual', ghost: ghost as never })).toMatchObject({ kind: 'ok' })
    net.run(5000)
    for (const name of ['ann', 'bob', 'cy2']) {
      expect(tags(net, name)).toEqual(['mine', 'theirs'])
      expect(view(Board, net.state(name).eventual.sync.replica as never).likes).toBe(3)
    }
  })
})

test('the status reports the progress of each peer', () => {
  const net = started()
  net.cut.add('cy')
  net.ask('ann', tag('tea'))
  net.run(3000)
  const { peers, isMember } = status(net.state('ann'))
  expect(isMember).toBe(true)
  expect(peers.get('bob')).toMatchObject({ behind: { eventual: 0, causal: 0 } })
  expect(peers.get('cy')).toMatchObject({ behind: { eventual: 1, causal: 0 }, needsUpgrade: false })
})
