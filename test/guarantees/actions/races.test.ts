// Clients race for seats in virtual time, while the server crashes, its disk stalls and fails, clients reload and links
// are cut. Rushes overload the server.
// @module-tag slow
// @module-tag search

import type { OperationId, Outcome } from 'meldkit'
import { type Actions, action, actionsOf, callsOf, rulesOf } from 'meldkit/store'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { z } from 'zod'
import type { WithActions } from '../../../src/guarantees/actions/state'
import type { Part, StepContext } from '../../../src/protocol/kernel/part'
import type { OwnPart } from '../../../src/protocol/node'
import { byDepth } from '../../support/depth'
import { inVirtualTime, type VirtualTime } from '../../support/virtual-time'
import { inShop, schema, type User, type World } from './shop'

const Wish = z.object({ seat: z.string(), tag: z.string() })

/** Each call leaves one order with its tag. */
const actions = actionsOf<typeof schema, User>(schema)({
  buy: action(Wish, ({ edit, value }, { seat, tag }) => {
    edit.orders.push(`sold ${seat} ${tag}`)
    if (edit.seats.has(seat)) throw new Error('Taken')
    edit.seats.set(seat, { by: tag, until: 0 })
    edit.sold.set(value.sold + 1)
    edit.revenue.increment()
    return value.cart.has(tag)
  }),
  hold: action(Wish, ({ now, edit, value, later }, wish) => {
    if (edit.seats.has(wish.seat)) throw new Error('Taken')
    edit.seats.set(wish.seat, { by: wish.tag, until: now + 30 })
    edit.orders.push(`held ${wish.seat} ${wish.tag}`)
    later({ action: 'release', args: wish, at: now + 30 })
    return value.cart.has(wish.tag)
  }),
  release: action(Wish, ({ edit }, { seat, tag }) => {
    edit.seats.delete(seat)
    edit.orders.push(`released ${seat} ${tag}`)
  }),
})

const rules = rulesOf(schema, { cart: ({ after }) => !after.has('gin') })

interface Made {
  readonly client: string
  readonly action: 'buy' | 'hold'
  readonly seat: string
  readonly tag: string
  readonly isQueued: boolean
  readonly hasChange: boolean
  readonly operation: OperationId
  readonly outcomes: Outcome<unknown>[]
  /** True if its client crashed before saving it, so no result is expected. */
  isLost: boolean
}

const names = ['ann', 'bob', 'cat']

async function race(shop: World, seed: number, served: Actions) {
  const below = (count: number) => (shop.random() >>> 8) % count
  // Clients that may write orders restore those that a server has lost.
  const write = seed % 2 === 0 ? ['cart', 'orders'] : ['cart']
  shop.authorize = id => ({ user: { id }, write, strong: true, actions: ['buy', 'hold'] })
  let server = await shop.server({ actions: served, rules })
  const clients = new Map<string, Awaited<ReturnType<World['client']>>>()
  for (const name of names) clients.set(name, await shop.client(name))
  const callsOfClient = (name: string) => callsOf<typeof actions>(clients.get(name)!)
  const disk = shop.storageOf('server')
  const made: Made[] = []

  /** A call behind a change waits in its client until the server has saved that change. */
  function call(client: string, hasChange = true): void {
    const [store, calls] = [clients.get(client)!, callsOfClient(client)]
    const wish = { seat: `A${(made.length >> 2) + below(3)}`, tag: `${client}-${made.length}` }
    const action = below(4) === 0 ? 'hold' : 'buy'
    if (hasChange) store.cart.change(cart => cart.set(wish.tag, 1))
    const isQueued = below(2) === 0
    const outcome = calls[action](wish, isQueued ? { otherwise: 'queue' } : { deadline: 5 + below(60) })
    const each: Made = {
      client,
      action,
      ...wish,
      isQueued,
      hasChange,
      operation: calls.pending.at(-1)!.operation,
      outcomes: [],
      isLost: false,
    }
    made.push(each)
    void outcome.then(result => store === clients.get(client) && each.outcomes.push(result))
  }

  /** Clients also take seats without an action, and make changes of their own, of which the server rejects some. */
  const grabbed: { seat: string; tag: string }[] = []
  async function grab(client: string): Promise<void> {
    const [store, seat, tag] = [
      clients.get(client)!,
      `A${(made.length >> 2) + below(3)}`,
      `direct-${shop.now()}-${client}`,
    ]
    if (write.includes('orders')) store.orders.change(orders => orders.insert(0, 'note'))
    if (below(2) === 0) store.cart.change(cart => cart.set('gin', 1))
    const outcome = await store.seats
      .change((edit, seats) => !seats.has(seat) && (edit.set(seat, { by: tag, until: 0 }) ?? true), { deadline: 100 })
      .catch(() => undefined)
    if (outcome?.kind === 'ok' && outcome.value) grabbed.push({ seat, tag })
  }

  async function reload(client: string): Promise<void> {
    const records = shop.storageOf(client).records()
    for (const each of made) each.isLost ||= each.client === client && !records.has(`calls/${each.operation}`)
    clients.delete(client)
    shop.crash(client)
    clients.set(client, await shop.client(client))
  }

  async function restart(): Promise<void> {
    shop.crash('server')
    disk.failWith(undefined)
    disk.release()
    server = await shop.server({ actions: served, rules })
  }

  /** The server saves a call, and crashes before its client has the result. */
  async function loseResult(client: string): Promise<void> {
    disk.hold()
    call(client)
    await shop.pass(10)
    shop.hub.cut(client, 'server')
    disk.release()
    await shop.pass(1)
    await restart()
    shop.hub.heal(client, 'server')
  }

  /** More calls arrive than the disk saves in time. */
  async function rush(): Promise<void> {
    disk.release()
    await shop.pass(300)
    disk.hold()
    for (const client of [...names, ...names]) {
      call(client, false)
      await shop.pass(below(10))
    }
    await shop.pass(below(60))
    disk.release()
  }

  const steps: readonly (readonly [weight: number, step: (client: string) => unknown])[] = [
    [20, call],
    [2, reload],
    [2, restart],
    [2, loseResult],
    [2, rush],
    [2, client => shop.hub.cut(client, 'server')],
    [5, client => shop.hub.heal(client, 'server')],
    [4, disk.hold],
    [3, disk.release],
    [1, () => disk.failWith(below(2) === 0 ? new Error('The disk is full.') : undefined)],
    [5, grab],
    [2, client => clients.get(client)!.seats.read({ deadline: 50 })],
  ]
  const drawn = steps.flatMap(([weight, step]) => Array.from({ length: weight }, () => step))
  for (let i = 0; i < 100; i++) {
    const step = drawn[below(drawn.length)]!
    const done = step(names[below(names.length)]!)
    if ([reload, restart, loseResult, rush].includes(step as never)) await done
    await shop.pass([0, 1, 1, 2, 4, 15][below(6)]!)
  }

  // Everything heals. A last crash shows what the disk has.
  disk.failWith(undefined)
  disk.release()
  for (const name of names) shop.hub.heal(name, 'server')
  const ask = async (each: Made) =>
    each.outcomes.push(await callsOfClient(each.client).outcome(each.operation, { deadline: '20s' }))
  await shop.wait(Promise.all(made.map(ask)))
  await shop.pass(200)
  await restart()
  await shop.pass(200)
  const [seats, sold] = await shop.wait(Promise.all([server.seats.read(), server.sold.read()]))
  if (seats.kind !== 'ok' || sold.kind !== 'ok') throw new Error('The server does not answer.')
  const copies = [server, ...clients.values()].map(({ orders, revenue }) => `${revenue.value} ${[...orders.value]}`)
  return {
    made,
    grabbed,
    seats: seats.value,
    counts: [sold.value, server.revenue.value],
    orders: [...server.orders.value],
    copies,
  }
}

type Ended = Awaited<ReturnType<typeof race>>
const isOk = ({ outcomes }: Made) => outcomes.some(({ kind }) => kind === 'ok')
const isRefused = ({ outcomes }: Made) =>
  outcomes.some(each => each.kind === 'failed' && /overloaded/.test(each.reason))

/** Each property returns its violations. */
const properties = {
  'no seat is sold twice': ({ made, grabbed, seats }: Ended) =>
    [...made.filter(each => each.action === 'buy' && isOk(each)), ...grabbed].filter(
      ({ seat, tag }) => seats.get(seat)?.by !== tag,
    ),
  'every sold seat has its order'({ seats, orders, counts, copies }: Ended) {
    const sold = [...seats].filter(([, { by }]) => !by.startsWith('direct'))
    return [
      ...sold.filter(([seat, { by }]) => !orders.includes(`sold ${seat} ${by}`)),
      ...[...counts, orders.filter(order => order.startsWith('sold')).length].filter(count => count !== sold.length),
      ...copies.filter(copy => copy !== copies[0]),
    ]
  },
  'every call has exactly one result': ({ made, orders }: Ended) =>
    made.filter(each => {
      const results = new Set(
        each.outcomes.flatMap(outcome => (outcome.kind === 'unknown' ? [] : JSON.stringify(outcome))),
      )
      const count = orders.filter(order => order.endsWith(` ${each.tag}`)).length
      const whole = each.action === 'hold' ? 2 : 1
      if (results.size === 0) return !each.isLost || (count !== 0 && count !== whole)
      return results.size > 1 || count !== (isOk(each) ? whole : 0)
    }),
  'overload drops no queued call': ({ made }: Ended) => made.filter(each => each.isQueued && isRefused(each)),
  'a call runs behind earlier changes': ({ made }: Ended) =>
    made.filter(({ outcomes, hasChange }) =>
      outcomes.some(outcome => outcome.kind === 'ok' && outcome.value !== hasChange),
    ),
}
type Property = keyof typeof properties

async function violations(time: VirtualTime, seed: number, served: Actions) {
  const ended = await inShop(time, seed, async shop => {
    const ended = await race(shop, seed, served)
    return { ...ended, errors: shop.errors }
  })
  const found = Object.entries(properties).flatMap(([name, check]) =>
    check(ended).length > 0 ? [[name, check(ended)]] : [],
  )
  return { ended, found: Object.fromEntries(found) as Partial<Record<Property, unknown>> }
}

const firstSeed = Number(process.env.MELDKIT_SEED ?? 1)

test.each(Array.from({ length: byDepth(2, 20, 400) }, (_, i) => firstSeed + i))(
  'the race with the seed %d keeps all properties',
  inVirtualTime(async (time, seed) => {
    const { ended, found } = await violations(time, seed, actions)
    expect([found, ended.errors]).toEqual([{}, []])
    expect(ended.seats.size).toBeGreaterThan(3)
  }),
)

/** Returns actions whose part does something more after each message. `from` is the first effect of that message. */
const mutant = (after: (context: StepContext, part: Part, from: number) => void): Actions => ({
  ...actions,
  serve:
    (instance): OwnPart =>
    settings => {
      const part = (actions.serve(instance) as OwnPart)(settings)
      return {
        ...part,
        message(context, ...rest) {
          const from = context.effects.length
          part.message?.(context, ...rest)
          after(context, part, from)
        },
      }
    },
})

const withoutRecords = (pattern: RegExp) =>
  mutant(({ effects }, _, from) => {
    for (const effect of effects.slice(from))
      if (effect.kind === 'persist' && pattern.test(effect.key)) Object.assign(effect, { value: undefined })
  })

/** Its timer sends the refusals, and leaves the calls in the queue. */
const runsRefused: Actions = {
  ...actions,
  serve:
    (instance): OwnPart =>
    settings => {
      const part = (actions.serve(instance) as OwnPart)(settings)
      return {
        ...part,
        // An acknowledgement of the refusal would stop the call too.
        message: (context, from, message) => part.message?.(context, from, { ...message, acks: [] } as never),
        timer(context, timer) {
          const server = context as StepContext & WithActions
          const before = server.actions
          part.timer?.(context, timer)
          if (timer[1] === 'expiry')
            server.actions = { ...before, expiries: server.actions.expiries, expiryMs: Infinity }
        },
      }
    },
}

describe('the race catches a server that', () => {
  test.each<[string, Property, Actions]>([
    [
      'answers before its write has ended',
      'no seat is sold twice',
      mutant((context, part) => part.saved?.(context, Infinity)),
    ],
    ['leaves causal edits out of its write', 'every sold seat has its order', withoutRecords(/^causal\//)],
    ['does not save results', 'every call has exactly one result', withoutRecords(/^actions\/result\//)],
    ['runs a call that it has refused', 'every call has exactly one result', runsRefused],
    ['does not save follow-ups', 'every call has exactly one result', withoutRecords(/^actions\/later\//)],
  ])(
    '%s, by "%s"',
    inVirtualTime(async (time, _, property, served) => {
      const warn = vi.spyOn(console, 'warn').mockImplementation(() => {})
      onTestFinished(() => warn.mockRestore())
      let seed = 0
      while (++seed <= 30 && !(property in (await violations(time, seed, served)).found));
      expect(seed).toBeLessThanOrEqual(30)
    }),
  )
})
