// Regression tests for bugs in calls that `test/system/outbox-model/model.test.ts` found. They do not depend on its
// seeds.

import { addWinsSet, eventual, lwwRegister, orMap, pnCounter, struct } from 'meldkit'
import { action, actionsOf, callsOf, rulesOf, type Store } from 'meldkit/store'
import { expect, test } from 'vitest'
import { z } from 'zod'
import { story } from '../../protocol/outbox/stories'
import { slow } from '../../support/depth'

const schema = {
  tags: eventual(addWinsSet<string>()),
  polls: eventual(orMap(struct({ isPublic: lwwRegister(false), votes: pnCounter() }))),
}
const rules = rulesOf(schema, { polls: { read: ({ row }) => row.isPublic, write: () => true } })
const actions = actionsOf(schema)({
  listTags: action(z.undefined(), ({ value }) => [...value.tags]),
  addTag: action(z.string(), ({ edit }, tag) => void edit.tags.add(tag)),
})
const authorize = () => ({ write: true, actions: true, user: { id: 'ann' } })

type Tab = Store<typeof schema>

const add = (tab: Tab, tag: string) => tab.tags.change(tags => tags.add(tag))
const listTags = (tab: Tab) => callsOf<typeof actions>(tab).listTags(undefined, { otherwise: 'queue' })

test(
  'a change waits for its call if the tab takes a new writer id while a call of another tab is arriving',
  slow,
  story(true, async w => {
    const disk = w.disk()
    function start(): Promise<Tab> {
      disk.delayMs = 2
      return w.serve(schema, { disk, rules, actions, authorize })
    }
    let server = await start()
    async function acceptAndCrash(change: () => void): Promise<void> {
      disk.delayMs = 60_000
      change()
      await w.pass(200)
      w.crash(server)
      await w.pass(100)
    }

    // The first tab goes offline with a change that the server has lost. So the second cannot take its later changes.
    const [tabs, line] = [w.browser(), w.at.line()]
    const first = await w.open(schema, { peers: [tabs, line] })
    await w.pass(1000)
    await acceptAndCrash(() => add(first, 'lost'))
    line.cut()
    server = await start()
    const second = await w.open(schema, { peers: [tabs, w.at.line()] })
    await w.pass(3000)
    add(first, 'first')
    void listTags(first)
    await w.pass(200)

    // The second tab drops the private row with its vote, which ends its writer.
    await acceptAndCrash(() => second.polls.change(polls => polls.at('private').votes.increment()))
    const outcome = listTags(second)
    add(second, 'later')
    server = await start()
    await w.pass(3000)
    line.latencyMs = 200
    line.heal()

    expect(await w.wait(outcome)).toEqual({ kind: 'ok', value: expect.not.arrayContaining(['later']) })
    await w.pass(5000)
    expect([...server.tags.value].sort()).toEqual(['first', 'later', 'lost'])
  }),
)

test(
  'the edit of an action stays saved if a repair arrives during its write',
  slow,
  story(true, async w => {
    let disk = w.disk()
    const start = () => w.serve(schema, { disk, rules, actions, authorize })
    let server = await start()
    const [backup, line] = [disk.copy(), w.at.line()]
    const voter = await w.open(schema, { peers: [line] })
    voter.polls.change(polls => polls.at('lunch').isPublic.set(true))
    await w.pass(1000)
    line.cut()
    await w.close(server)
    disk = backup
    server = await start()

    const caller = await w.open(schema, { peers: [w.at.line()] })
    await w.pass(1000)
    disk.delayMs = 2000
    const outcome = callsOf<typeof actions>(caller).addTag('saved', { otherwise: 'queue' })
    await w.pass(100)
    line.heal()
    expect((await w.wait(outcome)).kind).toBe('ok')
    await w.pass(20_000)
    for (const store of [server, voter, caller]) w.crash(store)
    server = await start()
    expect([...server.tags.value]).toEqual(['saved'])
  }),
)
