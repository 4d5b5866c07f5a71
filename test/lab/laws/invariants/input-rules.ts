// Rules of applications that depend on which fields of two inputs are equal.

import fc from 'fast-check'
import { causal, eventual, lwwMap, orMap, pnCounter } from 'meldkit'
import { isDistinct, type KnownRule, must, rule } from './rules'

const userId = fc.nat().map(n => `user${n}`)

const uniqueEmail = (input: fc.Arbitrary<{ id: string; email: string }>): KnownRule => ({
  check: rule(
    { users: eventual(lwwMap<string>()) },
    {
      operations: {
        signUp: {
          input,
          run({ users }, { id, email }, values) {
            must(!users.has(id) && ![...values.users.values()].includes(email))
            users.set(id, email)
          },
        },
      },
      invariant: ({ users }) => isDistinct([...users.values()]),
    },
  ),
  needs: { users: 'strong' },
  operations: 2,
})

type Stay = { room: string; from: number; to: number }
const stays = { stays: eventual(lwwMap<Stay>()) }
const stay = fc
  .tuple(fc.constantFrom('north', 'south'), fc.nat(365), fc.integer({ min: 1, max: 7 }))
  .map(([room, from, nights]): Stay => ({ room, from, to: from + nights }))
const overlap = (a: Stay, b: Stay) => a.room === b.room && a.from < b.to && b.from < a.to

export const mixedInputs: Record<string, KnownRule> = {
  'a unique address beside a mapped id': uniqueEmail(fc.record({ id: userId, email: fc.emailAddress() })),
  'a unique address in a mapped tuple': uniqueEmail(
    fc.tuple(fc.nat(), fc.nat()).map(([a, b]) => ({ id: `user${a}`, email: `${b}@example.com` })),
  ),
  'a unique address in a chained input': uniqueEmail(
    userId.chain(id => fc.record({ id: fc.constant(id), email: fc.nat().map(n => `${n}@example.com`) })),
  ),
  'a slug that is unique in its team, among five fields': {
    check: rule(
      { pages: eventual(lwwMap<string>()) },
      {
        operations: {
          create: {
            input: fc.record({
              title: fc.string(),
              team: userId,
              author: userId,
              slug: fc.nat().map(String),
              id: userId,
            }),
            run: ({ pages }, { id, team, slug }, values) =>
              [...values.pages.values()].includes(`${team}/${slug}`) || pages.set(id, `${team}/${slug}`),
          },
        },
        invariant: ({ pages }) => isDistinct([...pages.values()]),
      },
    ),
    needs: { pages: 'strong' },
    operations: 2,
  },
  'stays in one room do not overlap': {
    check: rule(stays, {
      operations: {
        book: {
          input: stay,
          run: ({ stays }, wanted, values, { newId }) =>
            [...values.stays.values()].some(each => overlap(each, wanted)) || stays.set(newId(), wanted),
        },
      },
      invariant: ({ stays }) => [...stays.values()].every((a, at, all) => all.slice(at + 1).every(b => !overlap(a, b))),
    }),
    needs: { stays: 'strong' },
    operations: 2,
  },
  'two people do not manage each other': {
    check: rule(
      { managers: causal(lwwMap<string>()) },
      {
        operations: {
          assign: {
            input: fc.tuple(fc.uuid(), fc.uuid()),
            run: ({ managers }, [a, b]) => a !== b && managers.get(b) !== a && managers.set(a, b),
          },
        },
        invariant: ({ managers }) => [...managers].every(([a, b]) => managers.get(b) !== a),
      },
    ),
    needs: { managers: 'strong' },
    operations: 2,
  },
  'a stay ends after it starts, because its arbitrary ensures that': {
    check: rule(stays, {
      operations: { book: { input: stay, run: ({ stays }, wanted, _, { newId }) => stays.set(newId(), wanted) } },
      invariant: ({ stays }) => [...stays.values()].every(({ from, to }) => from < to),
    }),
    needs: {},
  },
  'nobody follows themselves, because the arbitrary filters that out': {
    check: rule(
      { follows: eventual(lwwMap<string>()) },
      {
        operations: {
          follow: {
            input: fc.tuple(userId, userId).filter(([a, b]) => a !== b),
            run: ({ follows }, [a, b]) => follows.set(a, b),
          },
        },
        invariant: ({ follows }) => [...follows].every(([a, b]) => a !== b),
      },
    ),
    needs: {},
  },
  'causal transfers keep the total': {
    check: rule(
      { balances: causal(orMap(pnCounter())) },
      {
        operations: {
          transfer: {
            input: fc.record({ from: userId, to: userId, cents: fc.integer({ min: 1, max: 10_000 }) }),
            run: ({ balances }, { from, to, cents }) => [
              balances.at(from).decrement(cents),
              balances.at(to).increment(cents),
            ],
          },
        },
        invariant: ({ balances }) => [...balances.values()].reduce((a, b) => a + b, 0) === 0,
      },
    ),
    needs: {},
  },
}
