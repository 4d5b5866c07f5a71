// Rules of applications about the late steps of a workflow.

import fc from 'fast-check'
import { addWinsSet, causal, eventual, lwwMap, lwwRegister, orMap, pnCounter, strong, struct } from 'meldkit'
import type { InvariantOperation, InvariantOptions } from 'meldkit/laws'
import { isDistinct, type KnownRule, must, rule } from './rules'

const steps = ['new', 'confirmed', 'paid', 'packed', 'shipped', 'delivered', 'returned', 'refunded']
const Orders = orMap(
  struct({ status: lwwRegister(''), refunds: pnCounter(), number: lwwRegister(0), log: addWinsSet<string>() }),
)
const shop = { orders: causal(Orders) }
type Shop = typeof shop
type Operation<Input = string> = InvariantOperation<Shop, Input>
type Invariant = InvariantOptions<Shop>['invariant']

const orderId = fc.nat().map(n => `order${n}`)

const advance = (from: readonly (string | undefined)[], to: string, input = orderId): Operation => ({
  input,
  run({ orders }, id, values) {
    must(from.includes(values.orders.get(id)?.status))
    orders.at(id).status.set(to)
    orders.at(id).log.add(to)
    if (to === 'refunded') orders.at(id).refunds.increment()
  },
})

const eightSteps = (input = orderId) =>
  Object.fromEntries(steps.map((to, at) => [to, advance([steps[at - 1]], to, input)]))
const refundedOnce: Invariant = ({ orders }) => [...orders.values()].every(order => order.refunds <= 1)

const needsStrong = <Inputs extends Record<string, unknown>>(
  operations: InvariantOptions<Shop, Inputs>['operations'],
  invariant = refundedOnce,
): KnownRule => ({
  check: rule(shop, { operations, invariant }),
  needs: { orders: 'strong' },
})

const checks = ['identity', 'address', 'income', 'credit', 'sanctions', 'contract']

export const workflows: Record<string, KnownRule> = {
  'a double refund at the eighth step': { ...needsStrong(eightSteps(fc.uuid())), operations: 9 },
  'a double refund, where every step can cancel or delete the order': needsStrong({
    ...eightSteps(),
    cancel: advance(steps, 'canceled'),
    delete: { input: orderId, run: ({ orders }, id) => orders.delete(id) } satisfies Operation,
  }),
  'a double refund of an order with a generated id': needsStrong({
    ...eightSteps(fc.string()),
    new: { run: ({ orders }, _, __, { newId }) => orders.at(newId()).status.set('new') } satisfies Operation,
  }),
  'a double refund, where one operation takes a role and the next status': needsStrong({
    move: {
      input: fc.record({
        role: fc.constantFrom('buyer', 'seller', 'carrier'),
        id: orderId,
        to: fc.constantFrom(...steps),
      }),
      run(edits, { id, to, role }, values, context) {
        const at = steps.indexOf(to)
        must(role === ['buyer', 'seller', 'carrier'][at % 3])
        advance([steps[at - 1]], to).run(edits, id, values, context)
      },
    } satisfies Operation<{ role: string; id: string; to: string }>,
  }),
  'an order that was canceled at the first step is never refunded at the eighth': needsStrong(
    { ...eightSteps(), cancel: advance(['new'], 'canceled') },
    ({ orders }) => [...orders.values()].every(({ log }) => !(log.has('canceled') && log.has('refunded'))),
  ),
  'a returned order is refunded or replaced, but not both': needsStrong(
    { ...eightSteps(), inspect: advance(['returned'], 'inspected'), replace: advance(['inspected'], 'replaced') },
    ({ orders }) => [...orders.values()].every(({ log }) => !(log.has('replaced') && log.has('refunded'))),
  ),
  'two orders get the same credit note at their eighth step': needsStrong(
    {
      ...eightSteps(),
      refunded: {
        input: orderId,
        run({ orders }, id, values) {
          must(values.orders.get(id)?.status === 'returned')
          orders.at(id).status.set('refunded')
          orders.at(id).number.set([...values.orders.values()].filter(order => order.number > 0).length + 1)
        },
      } satisfies Operation,
    },
    ({ orders }) => isDistinct([...orders.values()].flatMap(({ number }) => number || [])),
  ),
  'a loan is paid once, after six checks in any order and without a hold': needsStrong({
    apply: advance([undefined], 'new'),
    ...Object.fromEntries(
      [...checks, 'hold'].map((name): [string, Operation] => [
        name,
        { input: orderId, run: ({ orders }, id) => orders.has(id) && orders.at(id).log.add(name) },
      ]),
    ),
    pay: {
      input: orderId,
      run({ orders }, id, values) {
        const loan = values.orders.get(id)
        must(loan?.refunds === 0 && !loan.log.has('hold') && checks.every(name => loan.log.has(name)))
        orders.at(id).refunds.increment()
      },
    } satisfies Operation,
  }),
  'a strong order is refunded once': {
    check: rule({ orders: strong(Orders) } as unknown as Shop, { operations: eightSteps(), invariant: refundedOnce }),
    needs: {},
  },
  'a refunded order has been returned, given causal order': {
    check: rule(
      { orders: eventual(Orders) },
      {
        operations: eightSteps(),
        invariant: ({ orders }) => [...orders.values()].every(({ log }) => !log.has('refunded') || log.has('returned')),
      },
    ),
    needs: { orders: 'causal' },
  },
  'an expense is paid once, after five signatures and a review on another device': {
    check: rule(
      {
        claims: causal(lwwMap<string>()),
        signatures: causal(orMap(addWinsSet<string>())),
        payments: causal(orMap(pnCounter())),
      },
      {
        operations: {
          submit: {
            input: fc.record({ note: fc.string(), id: fc.uuid() }),
            run: ({ claims }, { id }, _, { replica }) => claims.has(id) || claims.set(id, replica),
          },
          sign: {
            input: fc.tuple(fc.string(), fc.uuid()),
            run: ({ claims, signatures }, [name, id]) => claims.has(id) && signatures.at(id).add(name),
          },
          review: {
            input: fc.uuid(),
            run: ({ claims, signatures }, id, _, { replica }) =>
              signatures.at(id).size >= 5 && claims.get(id) !== replica && claims.set(id, 'reviewed'),
          },
          pay: {
            input: fc.uuid(),
            run: ({ claims, payments }, id) =>
              claims.get(id) === 'reviewed' && !payments.has(id) && payments.at(id).increment(),
          },
        },
        invariant: ({ payments }) => [...payments.values()].every(count => count <= 1),
      },
    ),
    needs: { payments: 'strong' },
  },
  'a till takes 200 payments, each of which must be opened first': {
    check: rule(
      { payments: eventual(pnCounter()), status: eventual(lwwRegister('idle')) },
      {
        operations: {
          open: { run: ({ status }, _, values) => values.status === 'idle' && status.set('open') },
          pay: {
            run({ payments, status }, _, values) {
              must(values.status === 'open' && values.payments < 200)
              status.set('idle')
              payments.increment()
            },
          },
        },
        invariant: ({ payments }) => payments <= 200,
      },
    ),
    needs: { payments: 'strong' },
  },
}
