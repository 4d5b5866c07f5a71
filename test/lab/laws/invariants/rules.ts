// Rules with known answers. Each is a function of the search options, so that tests can try many seeds.

import fc from 'fast-check'
import {
  addWinsSet,
  boundedCounter,
  eventual,
  list,
  lwwMap,
  lwwRegister,
  orMap,
  pnCounter,
  removeWinsSet,
  type Schema,
  struct,
  withInitial,
} from 'meldkit'
import { checkInvariant, type InvariantOptions, type InvariantReport, type InvariantResult } from 'meldkit/laws'

export type Limits = Pick<InvariantOptions<Schema>, 'seed' | 'histories' | 'replicasMax' | 'prefixMax'>

/** Runs `checkInvariant`, and keeps its arguments for tests of its parts. */
interface Check {
  (limits?: Limits): InvariantResult
  readonly schema: Schema
  readonly options: InvariantOptions<Schema>
}

export interface KnownRule {
  readonly check: Check
  readonly needs: InvariantReport['needs']
  readonly together?: readonly string[]
  /** The number of operations in the shortest violation. */
  readonly operations?: number
}

export function rule<S extends Schema, Inputs extends Record<string, unknown>>(
  schema: S,
  options: InvariantOptions<S, Inputs>,
): Check {
  const check = (limits?: Limits) => checkInvariant(schema, { ...options, ...limits }) as InvariantResult
  return Object.assign(check, { schema, options: options as unknown as InvariantOptions<Schema> })
}

export const names = () => eventual(addWinsSet<string>())
export function must(condition: unknown): asserts condition {
  if (!condition) throw new Error('refused')
}
export const isDistinct = (items: readonly unknown[]) => new Set(items).size === items.length

export const seats = (limit: number): KnownRule => ({
  check: rule(
    { guests: names() },
    {
      operations: {
        book: { input: fc.string(), run: ({ guests }, name) => guests.size < limit && guests.add(name) },
        cancel: { input: fc.string(), run: ({ guests }, name) => guests.delete(name) },
      },
      invariant: ({ guests }) => guests.size <= limit,
    },
  ),
  needs: { guests: 'strong' },
  operations: limit + 1,
})

const company = { departments: names(), employees: eventual(lwwMap<string>()) }
type Company = InvariantOptions<typeof company, { found: string; hire: [string, string] }>
const staffing: Company = {
  operations: {
    found: { input: fc.string(), run: ({ departments }, name) => departments.add(name) },
    hire: {
      input: fc.tuple(fc.string(), fc.string()),
      run: ({ departments, employees }, [name, department]) =>
        departments.has(department) && employees.set(name, department),
    },
  },
  invariant: ({ departments, employees }) => [...employees.values()].every(each => departments.has(each)),
}
const bothStrong = {
  needs: { departments: 'strong', employees: 'strong' },
  together: ['departments', 'employees'],
} as const

const bound = (by: 1 | -1, invariant: (count: number) => boolean) =>
  rule(
    { count: eventual(withInitial(pnCounter(), 10)) },
    {
      operations: {
        count: {
          input: fc.integer({ min: 1, max: 3 }),
          run: ({ count }, amount, values) =>
            invariant(values.count + by * amount) && (by > 0 ? count.increment(amount) : count.decrement(amount)),
        },
      },
      invariant: ({ count }) => invariant(count),
    },
  )

/** The classes of Bailis et al., "Coordination Avoidance in Database Systems" (2014). */
export const bailis: Record<string, KnownRule> = {
  'uniqueness of a chosen value needs coordination': {
    check: rule(
      { emails: eventual(lwwMap<string>()) },
      {
        operations: {
          signUp: {
            input: fc.record({ user: fc.string(), email: fc.string() }),
            run: ({ emails }, { user, email }, values) =>
              [...values.emails.values()].includes(email) || emails.set(user, email),
          },
        },
        invariant: ({ emails }) => isDistinct([...emails.values()]),
      },
    ),
    needs: { emails: 'strong' },
    operations: 2,
  },
  'uniqueness of a generated value does not': {
    check: rule(
      { ids: eventual(list<string>()) },
      {
        operations: { create: { run: ({ ids }, _, __, { newId }) => ids.push(newId(), newId()) } },
        invariant: ({ ids }) => isDistinct([...ids]),
      },
    ),
    needs: {},
  },
  // The paper merges whole states, which is causal delivery. Our eventual fields can receive a row before its parent.
  'a foreign key with inserts needs causal order, but no coordination': {
    check: rule(company, staffing),
    needs: { departments: 'causal', employees: 'causal' },
    operations: 2,
  },
  'a foreign key with deletes needs coordination': {
    check: rule(company, {
      ...staffing,
      operations: {
        ...staffing.operations,
        close: {
          input: fc.string(),
          run: ({ departments }, name, { employees }) =>
            [...employees.values()].includes(name) || departments.delete(name),
        },
      },
    }),
    ...bothStrong,
  },
  // The paper's cascade also removes rows that are inserted concurrently. A loop removes only the rows that it sees.
  'a cascading delete over two fields needs coordination, unlike in the paper': {
    check: rule(company, {
      ...staffing,
      operations: {
        ...staffing.operations,
        close: {
          input: fc.string(),
          run({ departments, employees }, name, values) {
            departments.delete(name)
            for (const [employee, department] of values.employees) if (department === name) employees.delete(employee)
          },
        },
      },
    }),
    ...bothStrong,
  },
  // Nested rows with `onConflict: 'delete'` are the paper's cascade.
  'a cascading delete of nested rows needs no coordination': {
    check: rule(
      {
        departments: eventual(
          orMap(struct({ name: lwwRegister(''), staff: addWinsSet<string>() }), { onConflict: 'delete' }),
        ),
      },
      {
        operations: {
          found: { run: ({ departments }, _, __, { newId }) => departments.at(newId()).name.set('Sales') },
          hire: {
            input: fc.tuple(fc.string(), fc.string()),
            run: ({ departments }, [name, id]) => departments.has(id) && departments.at(id).staff.add(name),
          },
          close: { input: fc.string(), run: ({ departments }, id) => departments.delete(id) },
        },
        invariant: ({ departments }) => [...departments.values()].every(({ name }) => name !== ''),
      },
    ),
    needs: {},
  },
  'a lower bound with increments holds': { check: bound(1, count => count > 0), needs: {} },
  'an upper bound with decrements holds': { check: bound(-1, count => count < 20), needs: {} },
  'an upper bound with increments needs coordination': {
    check: bound(1, count => count < 20),
    needs: { count: 'strong' },
    operations: 4,
  },
  'a lower bound with decrements needs coordination': {
    check: bound(-1, count => count >= 0),
    needs: { count: 'strong' },
    operations: 4,
  },
  // This is the escrow that the paper suggests for bounds: each replica spends only its own rights.
  'a lower bound with decrements holds for a boundedCounter': {
    check: rule(
      { stock: eventual(boundedCounter()) },
      {
        operations: {
          supply: { input: fc.nat(5), run: ({ stock }, amount) => stock.increment(amount) },
          sell: { input: fc.nat(5), run: ({ stock }, amount) => stock.decrement(amount) },
          share: {
            input: fc.nat(5),
            run: ({ stock }, to, _, { replicas }) => stock.transfer(replicas[to % replicas.length] as string, 1),
          },
        },
        invariant: ({ stock }) => stock.value >= 0,
      },
    ),
    needs: {},
  },
  'membership and its negation hold': {
    check: rule(
      { members: eventual(withInitial(removeWinsSet<string>(), ['owner'])) },
      {
        operations: {
          add: {
            input: fc.oneof(fc.constantFrom('owner', 'banned'), fc.string()),
            run: ({ members }, name) => name !== 'banned' && name !== 'owner' && members.add(name),
          },
          remove: { input: fc.string(), run: ({ members }, name) => name !== 'owner' && members.delete(name) },
        },
        invariant: ({ members }) => members.has('owner') && !members.has('banned'),
      },
    ),
    needs: {},
  },
  'an exact size needs coordination': {
    check: rule(
      { pair: eventual(withInitial(addWinsSet<string>(), ['ann', 'ben'])) },
      {
        operations: {
          replace: {
            input: fc.tuple(fc.string(), fc.string()),
            run({ pair }, [old, next]) {
              if (!pair.has(old) || pair.has(next)) return
              pair.delete(old)
              pair.add(next)
            },
          },
        },
        invariant: ({ pair }) => pair.size === 2,
      },
    ),
    needs: { pair: 'strong' },
    operations: 2,
  },
}

const uniqueIn = <Input extends string | number>(input: fc.Arbitrary<Input>): KnownRule => ({
  check: rule(
    { taken: eventual(list<Input>()) },
    {
      operations: {
        take: { input, run: ({ taken }, item, values) => values.taken.includes(item) || taken.push(item) },
      },
      invariant: ({ taken }) => isDistinct([...taken]),
    },
  ),
  needs: { taken: 'strong' },
  operations: 2,
})

const tag = {
  input: fc.string(),
  run: ({ tags }: { tags: { add(name: string): void } }, name: string) => tags.add(name),
}

/** Violations that independent random inputs and short histories would miss. */
export const hardToFind: Record<string, KnownRule> = {
  '2 seats': seats(2),
  '5 seats': seats(5),
  '10 seats': seats(10),
  'two equal strings': uniqueIn(fc.string({ minLength: 8 })),
  'two equal integers': uniqueIn(fc.integer()),
  'two equal values of a mapped arbitrary': uniqueIn(fc.uuid().map(id => `user ${id}`)),
  'a stock of 10, sold one at a time': {
    check: rule(
      { sold: eventual(pnCounter()), log: eventual(list<string>()), visits: eventual(pnCounter()) },
      {
        operations: {
          visit: { run: ({ visits }) => visits.increment() },
          refund: { run: ({ sold }, _, values) => values.sold > 0 && sold.decrement() },
          sell: {
            run({ sold, log }, _, values) {
              if (values.sold >= 10) throw new Error('sold out')
              sold.increment()
              log.push('sold')
            },
          },
        },
        invariant: ({ sold }) => sold <= 10,
      },
    ),
    needs: { sold: 'strong' },
    operations: 11,
  },
  'a balance of 10 with any integer as the amount': {
    check: rule(
      { balance: eventual(withInitial(pnCounter(), 10)) },
      {
        operations: {
          withdraw: {
            input: fc.integer(),
            run: ({ balance }, amount, values) => amount > 0 && amount <= values.balance && balance.decrement(amount),
          },
        },
        invariant: ({ balance }) => balance >= 0,
      },
    ),
    needs: { balance: 'strong' },
    operations: 2,
  },
  '10 guests for each event, with any string as the event': {
    check: rule(
      { events: eventual(orMap(addWinsSet<string>())) },
      {
        operations: {
          join: {
            input: fc.record({ event: fc.string(), guest: fc.string() }),
            run: ({ events }, { event, guest }, values) =>
              (values.events.get(event)?.size ?? 0) < 10 && events.at(event).add(guest),
          },
        },
        invariant: ({ events }) => [...events.values()].every(guests => guests.size <= 10),
      },
    ),
    needs: { events: 'strong' },
    operations: 11,
  },
  '10 guests for each event that was created before': {
    check: rule(
      { events: names(), guests: eventual(orMap(addWinsSet<string>())) },
      {
        operations: {
          create: { run: ({ events }, _, __, { newId }) => events.add(newId()) },
          join: {
            input: fc.tuple(fc.string(), fc.string()),
            run: ({ events, guests }, [guest, event]) =>
              events.has(event) && guests.at(event).size < 10 && guests.at(event).add(guest),
          },
        },
        invariant: ({ guests }) => [...guests.values()].every(each => each.size <= 10),
      },
    ),
    needs: { guests: 'strong' },
    operations: 12,
  },
  'a reply without its message, in one field': {
    check: rule(
      { parents: eventual(lwwMap<string | null>()) },
      {
        operations: {
          post: { run: ({ parents }, _, __, { newId }) => parents.set(newId(), null) },
          reply: {
            input: fc.string(),
            run: ({ parents }, to, _, { newId }) => parents.has(to) && parents.set(newId(), to),
          },
        },
        invariant: ({ parents }) => [...parents.values()].every(to => to === null || parents.has(to)),
      },
    ),
    needs: { parents: 'causal' },
    operations: 2,
  },
  'a reply without its message, among ten operations': {
    check: rule(
      { messages: names(), replies: names(), tags: names() },
      {
        operations: {
          ...Object.fromEntries(Array.from({ length: 8 }, (_, i) => [`tag${i}`, tag])),
          post: { input: fc.string(), run: ({ messages }, id) => messages.add(id) },
          reply: { input: fc.string(), run: ({ messages, replies }, id) => messages.has(id) && replies.add(id) },
        },
        invariant: ({ messages, replies }) => [...replies].every(id => messages.has(id)),
      },
    ),
    needs: { messages: 'causal', replies: 'causal' },
    operations: 2,
  },
  'the last two doctors go off call': {
    check: rule(
      { onCall: eventual(withInitial(addWinsSet<string>(), ['ann', 'ben', 'cy', 'dee'])) },
      {
        operations: {
          leave: { input: fc.string(), run: ({ onCall }, name) => onCall.size > 1 && onCall.delete(name) },
        },
        invariant: ({ onCall }) => onCall.size >= 1,
      },
    ),
    needs: { onCall: 'strong' },
    operations: 4,
  },
}

/** Counts the operations in the first history of a story. */
export function operationsIn({ story }: InvariantReport): number {
  const calls = [...(story.split('\n\n')[0] as string).matchAll(/ (?:runs|starts) (?:\w+ ([\d,]+) times)?/g)]
  return calls.reduce((sum, [, count = '1']) => sum + Number(count.replace(',', '')), 0)
}
