// Rules of applications that break, or hold, only after hundreds or thousands of operations.

import fc from 'fast-check'
import {
  addWinsSet,
  boundedCounter,
  causal,
  eventual,
  list,
  lwwMap,
  lwwRegister,
  orMap,
  pnCounter,
  register,
  strong,
  struct,
  withInitial,
} from 'meldkit'
import { type KnownRule, must, names, rule } from './rules'

const counter = (start = 0) => eventual(start === 0 ? pnCounter() : withInitial(pnCounter(), start))

export const stock = (start: number, reserve = 0): KnownRule => ({
  check: rule(
    { stock: counter(start) },
    {
      operations: { buy: { run: ({ stock }, _, values) => values.stock > reserve && stock.decrement() } },
      invariant: ({ stock }) => stock >= 0,
    },
  ),
  needs: { stock: 'strong' },
})

export const limits: Record<string, KnownRule> = {
  'a stock of 500': stock(500),
  'a stock of 10,000': stock(10_000),
  'a stock of 3,000 that keeps 1,000 in reserve': stock(3000, 1000),
  'a stock of 10,000 with quantities, deliveries and visits': {
    check: rule(
      { stock: counter(10_000), visits: counter() },
      {
        operations: {
          visit: { run: ({ visits }) => visits.increment() },
          deliver: { input: fc.integer({ min: 1, max: 50 }), run: ({ stock }, count) => stock.increment(count) },
          buy: {
            input: fc.integer({ min: 1, max: 3 }),
            run: ({ stock }, count, values) => values.stock >= count && stock.decrement(count),
          },
        },
        invariant: ({ stock }) => stock >= 0,
      },
    ),
    needs: { stock: 'strong' },
  },
  'a strong stock of 10,000 holds': {
    check: rule(
      { stock: strong(register(10_000)) },
      {
        operations: { buy: { run: ({ stock }, _, values) => values.stock > 0 && stock.set(values.stock - 1) } },
        invariant: ({ stock }) => stock >= 0,
      },
    ),
    needs: {},
  },
  'a stock with a quota for each device holds': {
    check: rule(
      { stock: eventual(boundedCounter()) },
      {
        operations: {
          supply: { run: ({ stock }) => stock.increment(2000) },
          buy: { run: ({ stock }) => stock.decrement(1) },
        },
        invariant: ({ stock }) => stock.value >= 0,
      },
    ),
    needs: {},
  },
  'tills that share 3,000 tickets evenly hold': {
    check: rule(
      { sold: eventual(orMap(pnCounter())) },
      {
        operations: {
          sell: {
            run: ({ sold }, _, values, { replica, replicas }) =>
              (values.sold.get(replica) ?? 0) + 1 <= 3000 / replicas.length && sold.at(replica).increment(),
          },
        },
        invariant: ({ sold }) => [...sold.values()].reduce((a, b) => a + b, 0) <= 3000,
      },
    ),
    needs: {},
  },
  'a stadium of 10,000 named guests': {
    check: rule(
      { guests: names() },
      {
        operations: {
          book: { input: fc.string(), run: ({ guests }, name) => guests.size < 10_000 && guests.add(name) },
          cancel: { input: fc.string(), run: ({ guests }, name) => guests.delete(name) },
        },
        invariant: ({ guests }) => guests.size <= 10_000,
      },
    ),
    needs: { guests: 'strong' },
  },
  '750 guests for each event that was created and opened': {
    check: rule(
      { events: causal(lwwMap<string>()), guests: causal(orMap(addWinsSet<string>())) },
      {
        operations: {
          create: { input: fc.uuid(), run: ({ events }, id) => events.has(id) || events.set(id, 'draft') },
          open: { input: fc.uuid(), run: ({ events }, id) => events.get(id) === 'draft' && events.set(id, 'open') },
          join: {
            input: fc.record({ guest: fc.nat().map(n => `user${n}`), event: fc.uuid() }),
            run: ({ events, guests }, { event, guest }) =>
              events.get(event) === 'open' && guests.at(event).size < 750 && guests.at(event).add(guest),
          },
        },
        invariant: ({ guests }) => [...guests.values()].every(each => each.size <= 750),
      },
    ),
    needs: { guests: 'strong' },
  },
  '300 tickets of one class among rows of all classes': {
    check: rule(
      { tickets: eventual(lwwMap<{ tier: string; buyer: string }>()) },
      {
        operations: {
          buy: {
            input: fc.record({ tier: fc.constantFrom('stream', 'standing', 'box'), buyer: fc.string() }),
            run({ tickets }, { tier, buyer }, values, { newId }) {
              must(tier !== 'box' || [...values.tickets.values()].filter(each => each.tier === tier).length < 300)
              tickets.set(newId(), { tier, buyer })
            },
          },
        },
        invariant: ({ tickets }) => [...tickets.values()].filter(({ tier }) => tier === 'box').length <= 300,
      },
    ),
    needs: { tickets: 'strong' },
  },
  'a coupon for 2,500 uses, and two for each user': {
    check: rule(
      { uses: counter(), byUser: eventual(orMap(pnCounter())) },
      {
        operations: {
          redeem: {
            input: fc.nat().map(n => `user${n}`),
            run({ uses, byUser }, user, values) {
              must(values.uses < 2500 && (values.byUser.get(user) ?? 0) < 2)
              uses.increment()
              byUser.at(user).increment()
            },
          },
        },
        invariant: ({ uses }) => uses <= 2500,
      },
    ),
    needs: { uses: 'strong' },
  },
  'a course of 400 with a waiting list, which never refuses': {
    check: rule(
      { students: eventual(lwwMap<string>()) },
      {
        operations: {
          enroll: {
            run: ({ students }, _, __, { newId }) =>
              students.set(newId(), students.size < 400 ? 'confirmed' : 'waiting'),
          },
        },
        invariant: ({ students }) => [...students.values()].filter(status => status === 'confirmed').length <= 400,
      },
    ),
    needs: { students: 'strong' },
  },
  'a feed that keeps its newest 200 entries': {
    check: rule(
      { feed: eventual(list<string>()) },
      {
        operations: {
          post: {
            input: fc.string(),
            run({ feed }, text, values) {
              if (values.feed.length >= 200) feed.delete(0, 1)
              feed.push(text)
            },
          },
        },
        invariant: ({ feed }) => feed.length <= 200,
      },
    ),
    needs: { feed: 'strong' },
  },
  'a reward for 7,777 points, earned one at a time': {
    check: rule(
      { points: causal(pnCounter()) },
      {
        operations: {
          earn: { run: ({ points }) => points.increment() },
          redeem: { run: ({ points }, _, values) => values.points >= 7777 && points.decrement(7777) },
        },
        invariant: ({ points }) => points >= 0,
      },
    ),
    needs: { points: 'strong' },
  },
  'a credit of a million cents, with signed amounts': {
    check: rule(
      { balances: eventual(orMap(pnCounter())) },
      {
        operations: {
          book: {
            input: fc.record({ account: fc.uuid(), cents: fc.integer({ min: -500, max: 500 }) }),
            run({ balances }, { account, cents }, values) {
              must((values.balances.get(account) ?? 0) + cents >= -1_000_000)
              if (cents < 0) balances.at(account).decrement(-cents)
              else balances.at(account).increment(cents)
            },
          },
        },
        invariant: ({ balances }) => [...balances.values()].every(cents => cents >= -1_000_000),
      },
    ),
    needs: { balances: 'strong' },
  },
  'a stock of 2,000 that only the third step of an order takes': {
    check: rule(
      { orders: causal(lwwMap<string>()), stock: counter(2000) },
      {
        operations: {
          create: { run: ({ orders }, _, __, { newId }) => orders.set(newId(), 'new') },
          pay: { input: fc.string(), run: ({ orders }, id) => orders.get(id) === 'new' && orders.set(id, 'paid') },
          ship: {
            input: fc.string(),
            run({ orders, stock }, id, values) {
              must(orders.get(id) === 'paid' && values.stock > 0)
              orders.set(id, 'shipped')
              stock.decrement()
            },
          },
        },
        invariant: ({ stock }) => stock >= 0,
      },
    ),
    needs: { stock: 'strong' },
  },
  'a campaign pays out once, three steps after its 1,000th pledge': {
    check: rule(
      { campaign: causal(struct({ pledges: pnCounter(), phase: lwwRegister('open'), payouts: pnCounter() })) },
      {
        operations: {
          pledge: {
            run: ({ campaign }, _, values) => values.campaign.phase === 'open' && campaign.pledges.increment(),
          },
          close: {
            run: ({ campaign }, _, { campaign: { phase, pledges } }) =>
              phase === 'open' && pledges >= 1000 && campaign.phase.set('closed'),
          },
          audit: {
            run: ({ campaign }, _, values) => values.campaign.phase === 'closed' && campaign.phase.set('audited'),
          },
          payOut: {
            run: ({ campaign }, _, values) =>
              values.campaign.phase === 'audited' && [campaign.phase.set('paid'), campaign.payouts.increment()],
          },
        },
        invariant: ({ campaign }) => campaign.payouts <= 1,
      },
    ),
    needs: { campaign: 'strong' },
  },
  '500 registered users for each event': {
    check: rule(
      { users: names(), events: names(), guests: eventual(orMap(addWinsSet<string>())) },
      {
        operations: {
          register: { input: fc.uuid(), run: ({ users }, id) => users.has(id) || users.add(id) },
          create: { input: fc.uuid(), run: ({ events }, id) => events.has(id) || events.add(id) },
          join: {
            input: fc.tuple(fc.uuid(), fc.uuid()),
            run: ({ users, events, guests }, [user, event]) =>
              users.has(user) && events.has(event) && guests.at(event).size < 500 && guests.at(event).add(user),
          },
        },
        invariant: ({ guests }) => [...guests.values()].every(each => each.size <= 500),
      },
    ),
    needs: { guests: 'strong' },
  },
  'a plan of 5,000 calls, with credit that is bought 100 at a time': {
    check: rule(
      { calls: counter(), credit: counter() },
      {
        operations: {
          topUp: { run: ({ credit }) => credit.increment(100) },
          call: {
            run: ({ calls, credit }, _, values) =>
              values.credit > 0 && values.calls < 5000 && [calls.increment(), credit.decrement()],
          },
        },
        invariant: ({ calls }) => calls <= 5000,
      },
    ),
    needs: { calls: 'strong' },
  },
  'one product in a catalog of 200': {
    check: rule(
      {
        stock: eventual(
          withInitial(
            orMap(pnCounter()),
            Object.fromEntries(Array.from({ length: 200 }, (_, i) => [`sku${i}`, 300 + 9 * i])),
          ),
        ),
      },
      {
        operations: {
          buy: {
            input: fc.nat(199).map(n => `sku${n}`),
            run: ({ stock }, sku, values) => values.stock.get(sku)! > 0 && stock.at(sku).decrement(),
          },
        },
        invariant: ({ stock }) => [...stock.values()].every(left => left >= 0),
      },
    ),
    needs: { stock: 'strong' },
  },
  'a truck for 600 parcels, whose limit of weight usually comes first': {
    check: rule(
      { parcels: counter(), kilos: counter() },
      {
        operations: {
          load: {
            input: fc.integer({ min: 1, max: 50 }),
            run: ({ parcels, kilos }, weight, values) =>
              values.parcels < 600 && values.kilos + weight <= 10_000 && [parcels.increment(), kilos.increment(weight)],
          },
        },
        invariant: ({ parcels }) => parcels <= 600,
      },
    ),
    needs: { parcels: 'strong' },
  },
  'the last of 300 servers stays in the pool': {
    check: rule(
      {
        pool: eventual(
          withInitial(
            addWinsSet<string>(),
            Array.from({ length: 300 }, (_, i) => `web${i}`),
          ),
        ),
      },
      {
        operations: { drain: { input: fc.string(), run: ({ pool }, name) => pool.size > 1 && pool.delete(name) } },
        invariant: ({ pool }) => pool.size >= 1,
      },
    ),
    needs: { pool: 'strong' },
  },
  'sold and left tickets always add up to 5,000': {
    check: rule(
      { left: counter(5000), sold: counter() },
      {
        operations: {
          sell: { run: ({ left, sold }, _, values) => values.left > 0 && [left.decrement(), sold.increment()] },
          refund: { run: ({ left, sold }, _, values) => values.sold > 0 && [left.increment(), sold.decrement()] },
        },
        invariant: ({ left, sold }) => left + sold === 5000,
      },
    ),
    needs: {},
  },
}
