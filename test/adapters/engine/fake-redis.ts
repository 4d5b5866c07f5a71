// Replaces the sockets of ioredis with servers in memory, for one test. The Lua scripts are imitated here, and
// test/system/servers runs the real ones.

import { EventEmitter } from 'node:events'
import { Redis } from 'ioredis'
import { onTestFinished, vi } from 'vitest'

export const replyError = (message: string) => Object.assign(new Error(message), { name: 'ReplyError' })

/** Values are kept as latin1 strings, which have one character for each byte. */
const encoded = (reply: unknown): unknown =>
  typeof reply === 'string' ? Buffer.from(reply, 'latin1') : Array.isArray(reply) ? reply.map(encoded) : (reply ?? null)
const numberIn = (text: string) => Number.parseInt(text, 10)
const isBelow = (a: string, b: string) => (numberIn(a) === numberIn(b) ? a < b : numberIn(a) < numberIn(b))

class Server {
  isDown = false
  /** The open connections, and the channels of each. */
  readonly clients = new Map<Redis, Set<string>>()
  readonly connectsMs: number[] = []
  readonly commands: string[][] = []
  /** Replaces the reply to a command. An error is thrown. */
  replies: Record<string, unknown> = {}
  readonly values = new Map<string, { value: string; untilMs: number }>()
  readonly streams = new Map<string, [id: string, fields: string[]][]>()
  readonly snapshots = new Map<string, { upTo: string; bytes: string; dropped: string | undefined }>()
  readonly registers = new Map<string, { promised: string; accepted: string; value?: string }>()
  member: { name: string; floor: string } | undefined
  private lastId = 0
  private readonly blocked: (() => void)[] = []

  cut() {
    this.isDown = true
    for (const client of [...this.clients.keys()]) client.disconnect(true)
  }

  channels = () => [...this.clients.values()].flatMap(channels => [...channels])

  private publish(channel: string, message: string) {
    for (const [client, channels] of this.clients)
      if (channels.has(channel)) client.emit('messageBuffer', encoded(channel), encoded(message))
  }

  private get(key: string) {
    const found = this.values.get(key)
    return found && found.untilMs > performance.now() ? found.value : undefined
  }

  private entries = (key: string) => this.streams.get(key) ?? []

  async run(client: Redis, name: string, args: string[]): Promise<unknown> {
    this.commands.push([name, ...args])
    if (this.replies[name] instanceof Error) throw this.replies[name]
    if (name in this.replies) return this.replies[name]
    const [key = ''] = args
    switch (name) {
      case 'GET':
        return this.get(key)
      case 'subscribe':
      case 'unsubscribe':
        for (const channel of args) this.clients.get(client)?.[name === 'subscribe' ? 'add' : 'delete'](channel)
        return args.length
      case 'XADD':
        this.streams.set(key, [...this.entries(key), [`${++this.lastId}-0`, args.slice(2)]])
        for (const wake of this.blocked.splice(0)) wake()
        return `${this.lastId}-0`
      case 'XREAD': {
        const [stream = '', after = ''] = args.slice(-2)
        const next = () => this.entries(stream).filter(([id]) => isBelow(after, id))
        if (args[2] === 'BLOCK' && next().length === 0)
          await new Promise<void>(wake => {
            this.blocked.push(wake)
            setTimeout(wake, Number(args[3])).unref()
          })
        return next().length > 0 ? [[stream, next().slice(0, Number(args[1]))]] : null
      }
      case 'XREVRANGE':
        return this.entries(key).slice(-1)
      case 'SCAN': {
        const [first, ...rest] = [...this.streams.keys()]
          .filter(name => name.startsWith(args[2]!.replace(/\\|\*$/g, '')))
          .slice(Number(key))
        return [`${rest.length && Number(key) + 1}`, first ? [first] : []]
      }
      case 'HMGET':
        return [this.snapshots.get(key)?.upTo, this.snapshots.get(key)?.bytes]
      case 'HLEN':
        return this.registers.size
      case 'HGETALL':
        return [...this.registers].flatMap(([name, { promised }]) => [name, promised])
      case 'DEL':
        this.member = undefined
        return this.registers.clear()
      case 'EVAL':
        if (args[1] === '1') return this.updateCache(args.slice(2))
        if (args[1] === '2') return this.checkOrTrim(args.slice(2))
        return key.includes('stranger') ? this.acceptor(args.slice(7)) : this.nameMember(args.slice(7))
      default:
        return ''
    }
  }

  private updateCache([key = '', existed, before, value = '', ms, channel = '']: string[]) {
    if (this.get(key) !== (existed === '1' ? before : undefined)) return 0
    this.values.set(key, { value, untilMs: performance.now() + Number(ms) })
    this.publish(channel, value)
    return 1
  }

  private checkOrTrim([stream = '', key = '', position = '', bytes]: string[]) {
    const { upTo, dropped = '' } = this.snapshots.get(key) ?? {}
    const exists = this.entries(stream).some(([id]) => id === position)
    if (bytes === undefined) return Number(exists || position === dropped)
    if (upTo && !isBelow(upTo, position)) return 1
    if (!exists) return 0
    this.snapshots.set(key, { upTo: position, bytes, dropped: upTo })
    this.streams.set(
      stream,
      this.entries(stream).filter(([id]) => isBelow(upTo ?? '0', id)),
    )
    return 1
  }

  private nameMember([name = '', floor = '']: string[]) {
    this.member ??= { name, floor }
    return this.member.name === name ? 'ok' : 'used'
  }

  private acceptor([name = '', key = '', kind, ballot = '', value = '', next = '']: string[]) {
    if (this.member?.name !== name) return ['stranger']
    const old = this.registers.get(key) ?? { promised: `${this.member.floor} `, accepted: '' }
    if (kind === 'look') return ['found', old.accepted, old.value]
    if (kind === 'prepare') {
      if (!isBelow(old.promised, ballot)) return ['refused', old.promised]
      this.registers.set(key, { ...old, promised: ballot })
      return ['promised', old.accepted, old.value]
    }
    if (ballot === old.accepted) return ['accepted']
    if (isBelow(ballot, old.promised)) return ['refused', old.promised]
    this.registers.set(key, { promised: next, accepted: ballot, value })
    this.publish('meldkit:register:news', key)
    return ['accepted']
  }
}

/** The port only selects a fake server. No socket is opened. */
export const addresses = {
  a: { host: '127.0.0.1', port: 1 },
  b: { host: '127.0.0.1', port: 2 },
  c: { host: '127.0.0.1', port: 3 },
}

/** Returns the servers at `addresses`. Call it in virtual time. */
export function fakeRedis() {
  const servers = [new Server(), new Server(), new Server()] as const
  const serverOf = (client: Redis) => servers[client.options.port! - 1]!
  const lastReplies = new Map<Redis, Promise<unknown>>()
  const spies = [
    vi.spyOn(Redis.prototype, 'connect').mockImplementation(async function (this: Redis) {
      this.status = 'connecting'
      const server = await serverOf(this)
      if (this.status !== 'connecting') return
      server.connectsMs.push(performance.now())
      if (server.isDown) {
        this.emit('error', new Error('ECONNREFUSED'))
        return this.disconnect(true)
      }
      server.clients.set(this, new Set())
      Object.assign(this, { status: 'ready', stream: Object.assign(new EventEmitter(), { writable: true }) })
      this.emit('connect')
      this.emit('ready')
    }),
    vi.spyOn(Redis.prototype, 'disconnect').mockImplementation(function (this: Redis, reconnects) {
      serverOf(this).clients.delete(this)
      lastReplies.delete(this)
      this.status = reconnects ? 'reconnecting' : 'end'
      this.emit('close')
      if (reconnects)
        setTimeout(() => this.status !== 'end' && this.connect(), this.options.retryStrategy?.(1) as number)
    }),
    vi.spyOn(Redis.prototype, 'callBuffer').mockImplementation(function (this: Redis, ...command: unknown[]) {
      const [name = '', ...args] = command.map(part =>
        (Buffer.isBuffer(part) ? part : Buffer.from(`${part}`)).toString('latin1'),
      )
      // A connection runs its commands in order.
      const reply = Promise.allSettled([lastReplies.get(this)]).then(() => serverOf(this).run(this, name, args))
      lastReplies.set(this, reply)
      return reply.then(encoded)
    }),
  ]
  onTestFinished(() => {
    for (const spy of spies) spy.mockRestore()
  })
  return servers
}
