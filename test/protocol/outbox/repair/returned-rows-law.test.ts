// The law of returned rows: once all clients are back, a server that has lost data has the same rows as one that has
// not. The clients hold the rows in different versions, have pending edits, and return in any order.
// @module-tag slow
// @module-tag search

import fc from 'fast-check'
import {
  addWinsSet,
  causal,
  enableWinsFlag,
  eventual,
  list,
  lwwRegister,
  movableList,
  mvRegister,
  orMap,
  pnCounter,
  struct,
  text,
} from 'meldkit'
import { rulesOf } from 'meldkit/store'
import { expect, test } from 'vitest'
import { type AnyEdit, story } from '../stories'

const card = struct({
  title: lwwRegister(''),
  color: mvRegister<string>(),
  isDone: enableWinsFlag(),
  tags: addWinsSet<string>(),
  votes: pnCounter(),
  body: text(),
  steps: movableList<string>(),
  items: list(addWinsSet<string>()),
})

const edits: ((edit: AnyEdit, row: AnyEdit, token: string) => unknown)[] = [
  (edit, _, token) => edit.title.set(token),
  (edit, _, token) => edit.color.set(token),
  (edit, row) => (row?.isDone ? edit.isDone.disable() : edit.isDone.enable()),
  (edit, _, token) => edit.tags.add(token),
  (edit, row) => row?.tags.size && edit.tags.delete([...row.tags].sort().at(-1)),
  edit => edit.votes.increment(),
  (edit, row, token) => edit.body.insert(row?.body.length ?? 0, token),
  (edit, row) => row?.body.length && edit.body.delete(row.body.length - 1, 1),
  (edit, _, token) => edit.steps.push(token),
  (edit, row) => row?.steps.length > 1 && edit.steps.move(0, 1),
  (edit, row) => row?.steps.length && edit.steps.delete(0),
  (edit, row, token) =>
    row?.items.length ? edit.items.at(0).add(token) : edit.items.push((item: AnyEdit) => item.add(token)),
  (edit, row) => row?.items.length && edit.items.at(0).clear(),
]

const plans = fc.record({
  isCausal: fc.boolean(),
  onConflict: fc.constantFrom(undefined, 'keep' as const, 'delete' as const),
  loss: fc.constantFrom('crash', 'backup'),
  steps: fc.array(fc.record({ by: fc.nat(2), key: fc.constantFrom('a', 'a', 'b'), edit: fc.nat(edits.length) }), {
    maxLength: 60,
    size: 'max',
  }),
  keptSteps: fc.nat(15),
  /** The steps at which the first two clients go offline. */
  leavesAt: fc.tuple(fc.nat(50), fc.nat(50)),
  order: fc.shuffledSubarray([0, 1, 2], { minLength: 3 }),
  between: fc.array(fc.constantFrom('nothing', 'wait', 'reload', 'restart', 'crash'), { minLength: 3, maxLength: 3 }),
})
type Plan = typeof plans extends fc.Arbitrary<infer Value> ? Value : never

const plain = (value: unknown): unknown =>
  JSON.parse(
    JSON.stringify(value, (_, part) =>
      typeof part?.has === 'function'
        ? [...part]
            .map(plain)
            .map(each => JSON.stringify(each))
            .sort()
        : part,
    ),
  )

async function rowsAfter(plan: Plan, losesData: boolean): Promise<unknown> {
  const { onConflict } = plan
  const guarantee = plan.isCausal ? (causal as never as typeof eventual) : eventual
  const schema = { cards: guarantee(onConflict ? orMap(card, { onConflict }) : orMap(card)) }
  const rules = rulesOf(schema, { cards: { read: () => true } })
  let result: unknown
  await story(true, async w => {
    let disk = w.disk()
    let backup = disk
    let server = await w.serve(schema, { disk, rules })
    const devices = ['ann', 'bob', 'cy'].map(replica => ({ replica, disk: w.disk(), peers: [w.at.line()] }))
    const clients = []
    for (const device of devices) clients.push(await w.open(schema, device))
    await w.pass(1000)
    for (const [at, { by, key, edit }] of plan.steps.entries()) {
      if (at === plan.keptSteps) backup = disk.copy()
      if (at === plan.keptSteps && plan.loss === 'crash') disk.delayMs = 20_000
      for (const [client, step] of plan.leavesAt.entries()) if (step === at) devices[client]!.peers[0]!.cut()
      const { cards } = clients[by]!
      const row = cards.value.get(key)
      cards.change(
        all => void (edit < edits.length ? edits[edit]!(all.at(key), row, `t${at}`) : onConflict && all.delete(key)),
      )
      await w.pass(100)
    }
    for (const { peers } of devices) peers[0]!.cut()
    if (losesData) {
      w.crash(server)
      disk = backup
      server = await w.serve(schema, { disk, rules })
    }
    for (const [at, client] of plan.order.entries()) {
      const fault = plan.between[at]
      if (fault === 'reload') {
        await w.close(clients[client]!)
        clients[client] = await w.open(schema, devices[client])
      }
      disk.delayMs = fault === 'crash' ? 100_000 : 2
      devices[client]!.peers[0]!.heal()
      if (fault !== 'nothing') await w.pass(40_000)
      disk.delayMs = 2
      if (!losesData || (fault !== 'restart' && fault !== 'crash')) continue
      w.crash(server)
      server = await w.serve(schema, { disk, rules })
    }
    await w.pass(120_000)
    result = plain(server.cards.value)
    expect(clients.map(({ cards }) => plain(cards.value))).toEqual([result, result, result])
    expect([w.rejections, w.warnings.filter(text => !text.includes('may lack changes'))]).toEqual([[], []])
  })()
  return result
}

test('clients restore the rows that a server has lost', { tags: ['slow'], timeout: 600_000 }, () =>
  fc.assert(
    fc.asyncProperty(plans, async plan => {
      expect(await rowsAfter(plan, true)).toEqual(await rowsAfter(plan, false))
    }),
    { numRuns: 25 },
  ),
)
