// Key prefixes and scans of `redisBackend`, on fake node-redis clients and clusters.

import { quorumKv, redisBackend } from 'meldkit'
import { describe, expect, onTestFinished, test, vi } from 'vitest'

describe('the keyPrefix of node-redis', () => {
  const pin = 'app:p:~prefix'
  const held = {
    empty: {},
    bare: { 'p:~server': 'marker' },
    pinned: { [pin]: 'pin' },
    both: { 'p:~server': 'marker', [pin]: 'pin' },
    down: {},
    silent: {},
  }
  type State = keyof typeof held

  function server(state: State, options: object = { options: { keyPrefix: 'app:' } }) {
    const texts = new Map<string, string>(Object.entries({ ...held[state], 'p:k': 'bare', 'app:p:k': 'prefixed' }))
    const sendCommand = vi.fn(async ([command, key = '', text = '']: string[]) => {
      if (state === 'down') throw new Error('The server is down.')
      if (state === 'silent') await new Promise(() => {})
      if (command === 'set') texts.set(key, text)
      return texts.get(key) ?? null
    })
    return { texts, sendCommand, backend: redisBackend({ sendCommand, ...options }, { prefix: 'p:' }) }
  }

  function warnings() {
    const warn = vi.spyOn(console, 'warn').mockImplementation(() => {})
    onTestFinished(() => warn.mockRestore())
    return warn.mock.calls
  }

  test.each([
    ['empty', 'prefixed'],
    ['bare', 'bare'],
    ['both', 'prefixed'],
    ['pinned bare bare', 'prefixed'],
    ['empty empty silent', 'prefixed'],
    ['empty bare bare', 'bare'],
    ['empty pinned silent', 'prefixed'],
    ['empty both silent', 'prefixed'],
    ['bare bare silent', 'bare'],
    ['bare pinned pinned', 'bare'],
    ['bare both both', 'prefixed'],
    ['bare both bare', 'bare'],
    ['empty bare pinned bare bare', 'bare'],
    ['empty bare pinned pinned pinned', 'prefixed'],
    ['bare both both both silent', 'prefixed'],
    ['bare both bare bare silent', 'bare'],
    ['empty down down', 'undecided'],
    ['empty empty down down down', 'undecided'],
    ['empty bare down', 'undecided'],
    ['bare both down', 'undecided'],
    ['bare both both down down', 'undecided'],
  ])('the first of the servers "%s" is %s', async (states, expected) => {
    const warned = warnings()
    const servers = states.split(' ').map(state => server(state as State))
    quorumKv(Object.fromEntries(servers.map(({ backend }, at) => [`s${at}`, backend])))
    const { backend, texts } = servers[0]!
    expect(await backend.get('k').catch(() => 'undecided')).toBe(expected)
    expect([texts.has(pin), warned.length]).toEqual([expected === 'prefixed', expected === 'bare' ? 1 : 0])
  })

  test.each([
    ['a pool', { _keyPrefix: 'app:' }, 'prefixed'],
    ['a client without one', { options: {} }, 'bare'],
    [
      'ioredis, which adds it by itself',
      { options: { keyPrefix: 'app:' }, call: async (_: string, key: string) => key },
      'p:k',
    ],
  ])('is found for %s', async (_, options, expected) => {
    const { backend, texts } = server('empty', options)
    expect([await backend.get('k'), texts.size]).toEqual([expected, expected === 'prefixed' ? 3 : 2])
  })

  test('is chosen once for all calls, and a pin is not written again', async () => {
    const { backend, sendCommand } = server('pinned')
    await Promise.all([backend.get('k'), backend.get('k')])
    await backend.get('none')
    expect(sendCommand.mock.calls.map(([[, key]]) => key)).toEqual([
      pin,
      'p:~server',
      'app:p:k',
      'app:p:k',
      'app:p:none',
    ])
  })

  test('is chosen again when the marker is missing, with one warning in all', async () => {
    const warned = warnings()
    const { backend, texts } = server('bare')
    expect(await backend.get('~server')).toBe('marker')
    texts.delete('p:~server')
    texts.set('app:p:~server', 'new marker')
    expect([await backend.get('~server'), await backend.get('k')]).toEqual(['new marker', 'prefixed'])
    texts.clear()
    texts.set('p:~server', 'old marker')
    expect(await backend.get('~server')).toBe('old marker')
    expect(warned).toEqual([[expect.stringMatching(/"app:".*"p:"/)]])
  })

  test('is refused if it is not text', async () => {
    const { backend } = server('empty', { _keyPrefix: Buffer.of(0xff) })
    await expect(backend.get('k')).rejects.toThrow('UTF-8')
  })
})

describe('a scan', () => {
  /** A node whose pages have one key each. */
  function node(id: string, slots: string, ...keys: string[]) {
    const state = { slots, epoch: 1, patterns: [] as string[], onScan() {} }
    async function sendCommand([command, from, , pattern = '']: string[]) {
      if (command === 'eval') return `app:${pattern}`
      if (command === 'cluster') {
        const own = `${id} addr myself,master - 0 0 ${state.epoch} connected ${state.slots}`.trim()
        return `other addr master - 0 0 9 connected 0-16383\n${own}\n`
      }
      state.patterns.push(pattern)
      state.onScan()
      const next = Number(from) + 1
      return [next < keys.length ? `${next}` : '0', keys.slice(next - 1, next).map(key => `app:p:${key}`)]
    }
    return Object.assign(state, { sendCommand, call: (...args: string[]) => sendCommand(args) })
  }
  type Node = ReturnType<typeof node>

  const clusters = {
    ioredis: (nodes: Node[]) => ({ call: nodes[0]!.call, nodes: () => nodes }),
    'node-redis': (masters: Node[]) => ({
      masters,
      nodeClient: ({ sendCommand }: Node) => ({ sendCommand }),
      sendCommand: (_key: string, _isReadonly: boolean, args: string[]) => masters[0]!.sendCommand(args),
    }),
  }
  const scanOf = (client: Parameters<typeof redisBackend>[0]) => redisBackend(client, { prefix: 'p:' }).scanKeys!

  test('of one server escapes its pattern, and returns keys without prefixes', async () => {
    const server = node('a', '', 'k*1', 'k*2')
    const scan = scanOf(server)
    const first = await scan('k*')
    expect([first.keys, await scan('k*', first.cursor)]).toEqual([['k*1'], { keys: ['k*2'] }])
    expect(server.patterns).toEqual(['app:p:k\\**', 'app:p:k\\**'])
  })

  test.each(['ioredis', 'node-redis'] as const)('of a %s cluster reads each node with slots once', async driver => {
    const a = node('a', '0-99 16383', 'a1')
    const nodes = [a, node('b', '100-16382', 'b1', 'b2'), node('c', '', 'stale'), a]
    const scan = scanOf(clusters[driver](nodes))
    const first = await scan('')
    nodes.push(nodes.shift()!)
    expect([first.keys, await scan('', first.cursor)]).toEqual([['a1', 'b1'], { keys: ['b2'] }])
  })

  test.each(['0-16382', '0-16383 [5->-b]'])('fails while the only known node has the slots %s', async slots => {
    await expect(scanOf(clusters.ioredis([node('a', slots)]))('')).rejects.toThrow('moving slots')
  })

  test('fails if a slot moves between its pages or during the last one', async () => {
    const server = node('a', '0-16383', 'k1', 'k2', 'k3')
    const scan = scanOf(clusters.ioredis([server]))
    const { cursor } = await scan('')
    server.epoch++
    await expect(scan('', cursor)).rejects.toThrow('moving slots')
    const short = node('a', '0-16383', 'k1')
    short.onScan = () => void short.epoch++
    await expect(scanOf(clusters.ioredis([short]))('')).rejects.toThrow('moving slots')
  })

  test('a cluster is read on the primary that has the key', async () => {
    const sendCommand = vi.fn(async (_key: string, _isReadonly: boolean, _args: string[]) => 'text')
    expect(await redisBackend({ ...clusters['node-redis']([]), sendCommand }, { prefix: 'p:' }).get('k')).toBe('text')
    expect(sendCommand.mock.calls).toEqual([['p:k', false, ['get', 'p:k']]])
  })
})
