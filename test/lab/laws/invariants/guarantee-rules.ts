// Rules with known answers that depend on the delivery of each guarantee.

import fc from 'fast-check'
import {
  type AddWinsSet,
  addWinsSet,
  bounded,
  causal,
  eventual,
  type Guaranteed,
  lwwMap,
  lwwRegister,
  pnCounter,
  presence,
  quorum,
  type Register,
  register,
  session,
  strong,
  weak,
} from 'meldkit'
import { type KnownRule, names, rule } from './rules'

/** Declares a field of type `T` with some guarantee. */
type Declared<T> = Guaranteed & { readonly type: T }
type Names = Declared<AddWinsSet<string>>
type Amount = Declared<Register<number>>

const set = () => addWinsSet<string>()
const staleness = '1s'

const booking = (guests: Names) =>
  rule(
    { guests },
    {
      operations: { book: { input: fc.string(), run: ({ guests }, name) => guests.size < 2 && guests.add(name) } },
      invariant: ({ guests }) => guests.size <= 2,
    },
  )

const chat = (messages: Names, replies: Names) =>
  rule(
    { messages, replies, likes: eventual(pnCounter()) },
    {
      operations: {
        post: { input: fc.string(), run: ({ messages }, id) => messages.add(id) },
        reply: { input: fc.string(), run: ({ replies }, id, { messages }) => messages.has(id) && replies.add(id) },
        like: { run: ({ likes }) => likes.increment() },
      },
      invariant: ({ messages, replies }) => [...replies].every(id => messages.has(id)),
    },
  )

/** One operation writes both fields, and nothing else can go wrong. */
const mirror = (left: Names, right: Names) =>
  rule(
    { left, right },
    {
      operations: {
        add: {
          input: fc.string(),
          run({ left, right }, name) {
            left.add(name)
            right.add(name)
          },
        },
      },
      invariant: ({ left, right }) => left.size === right.size,
    },
  )

/** Write skew: each operation reads both fields and writes one. */
const skew = (a: Amount, b: Amount) =>
  rule(
    { a, b },
    {
      operations: {
        take: {
          input: fc.constantFrom('a', 'b'),
          run: (edits, name, values) => values.a + values.b > 0 && edits[name].set(values[name] - 1),
        },
      },
      invariant: ({ a, b }) => a + b >= 0,
    },
  )

const bothCausal = { messages: 'causal', replies: 'causal' } as const

/** Rules that each of the seven guarantees does and does not keep. */
export const guarantees: Record<string, KnownRule> = {
  'causal does not keep a limit': { check: booking(causal(set())), needs: { guests: 'strong' }, operations: 3 },
  'session does not keep a limit': { check: booking(session(set())), needs: { guests: 'strong' } },
  'bounded does not keep a limit': { check: booking(bounded(set(), { staleness })), needs: { guests: 'strong' } },
  'quorum does not keep a limit': { check: booking(quorum(set())), needs: { guests: 'strong' }, operations: 3 },
  'strong keeps a limit': { check: booking(strong(set())), needs: {} },

  'eventual shows a reply without its message': { check: chat(names(), names()), needs: bothCausal, operations: 2 },
  'one causal field is not enough': { check: chat(causal(set()), names()), needs: { replies: 'causal' } },
  'session and bounded over causal share the causal order': {
    check: chat(session(set()), bounded(set(), { staleness, over: 'causal' })),
    needs: {},
  },
  'bounded is eventual by default': {
    check: chat(causal(set()), bounded(set(), { staleness })),
    needs: { replies: 'causal' },
  },
  'a strong message is there before any reply': { check: chat(strong(set()), names()), needs: {} },
  'a strong reply can overtake a causal message': {
    check: chat(causal(set()), strong(set())),
    needs: { messages: 'strong' },
  },
  'a quorum message can be read before it is acknowledged': {
    check: chat(quorum(set()), names()),
    needs: { messages: 'strong' },
  },

  'a transaction of eventual fields is atomic': { check: mirror(names(), bounded(set(), { staleness })), needs: {} },
  'a transaction has one timestamp, so it wins in all its fields or in none': {
    check: rule(
      { settings: eventual(lwwMap<number>()), copy: eventual(lwwRegister(0)) },
      {
        operations: {
          both: { input: fc.nat(), run: ({ settings, copy }, value) => [settings.set('main', value), copy.set(value)] },
          other: { run: ({ settings }) => settings.set('other', 1) },
        },
        invariant: ({ settings, copy }) => (settings.get('main') ?? 0) === copy,
      },
    ),
    needs: {},
  },
  'eventual and causal fields travel separately': {
    check: mirror(names(), causal(set())),
    needs: { left: 'causal' },
    operations: 1,
  },
  'a strong and an eventual field do not change together': {
    check: mirror(strong(set()), names()),
    needs: { right: 'strong' },
    together: ['left', 'right'],
  },
  'a group does not make strong sets atomic': {
    check: mirror(strong(set(), { group: 'g' }), strong(set(), { group: 'g' })),
    needs: { left: 'strong', right: 'strong' },
    together: ['left', 'right'],
  },
  'separate strong registers allow write skew': {
    check: skew(strong(register(1)), strong(register(1))),
    needs: { a: 'strong', b: 'strong' },
    together: ['a', 'b'],
    operations: 3,
  },
  'a group of strong registers does not': {
    check: skew(strong(register(1), { group: 'g' }), strong(register(1), { group: 'g' })),
    needs: {},
  },

  'independent limits need no common group, and an unrelated transaction stays eventual': {
    check: rule(
      { guests: names(), cars: names(), plates: names(), notes: names() },
      {
        operations: {
          book: { input: fc.string(), run: ({ guests }, name) => guests.size < 2 && guests.add(name) },
          note: { input: fc.string(), run: ({ notes }, name) => notes.size < 1 && notes.add(name) },
          park: {
            input: fc.string(),
            run({ cars, plates }, name) {
              cars.add(name)
              plates.add(name)
            },
          },
        },
        invariant: ({ guests, notes, cars, plates }) =>
          guests.size <= 2 && notes.size <= 1 && cars.size === plates.size,
      },
    ),
    needs: { guests: 'strong', notes: 'strong' },
  },
  'one field needs strong, and two need causal': {
    check: rule(
      { guests: names(), messages: names(), replies: names() },
      {
        operations: {
          book: { input: fc.string(), run: ({ guests }, name) => guests.size < 2 && guests.add(name) },
          post: { input: fc.string(), run: ({ messages }, id) => messages.add(id) },
          reply: { input: fc.string(), run: ({ messages, replies }, id) => messages.has(id) && replies.add(id) },
        },
        invariant: ({ guests, messages, replies }) => guests.size <= 2 && [...replies].every(id => messages.has(id)),
      },
    ),
    needs: { guests: 'strong', ...bothCausal },
  },

  'a weak value travels alone, and expires': {
    check: rule(
      { started: weak(lwwRegister(false)), moves: eventual(pnCounter()) },
      {
        operations: {
          move: {
            run({ started, moves }) {
              started.set(true)
              moves.increment()
            },
          },
        },
        invariant: ({ started, moves }) => moves === 0 || started,
      },
    ),
    needs: { started: 'eventual' },
    operations: 1,
  },
  'weak presence shows only values that were set': {
    check: rule(
      { cursors: weak(presence<number>()) },
      {
        operations: {
          move: { input: fc.nat(), run: ({ cursors }, x) => cursors.set(x) },
          leave: { run: ({ cursors }) => cursors.leave() },
        },
        invariant: ({ cursors }) => [...cursors.values()].every(x => x >= 0),
      },
    ),
    needs: {},
  },
}
