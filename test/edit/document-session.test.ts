// Edits of lines and blocks together with a server that rejects some, reloads and undo.
// @module-tag slow

import fc from 'fast-check'
import { causal, richDocument } from 'meldkit'
import { memoryStorage } from 'meldkit/storage/memory'
import { rulesOf } from 'meldkit/store'
import { expect, test } from 'vitest'
import { withVersions } from '../protocol/schema-versions/support'
import { byDepth } from '../support/depth'
import { modelEditor } from './model-editor'

const schema = { page: causal(richDocument()) }
const rules = rulesOf(schema, { page: ({ after }) => !after.text.includes('!') || 'No shouting' })
const marks = ['block']
type Tools = Parameters<Parameters<typeof withVersions>[0]>[0]

/** A server, and two users who each reach only it. */
async function team({ start, stop, pass }: Tools) {
  const server = await start(schema, 'server', { on: [0, 1], rules, authorize: () => ({ write: true }) })
  async function user(index: number) {
    const storage = memoryStorage()
    async function open(on: number[]) {
      const store = await start(schema, `user${index}`, { on, storage, onRejected() {} })
      return { store, ...modelEditor(store.page, { marks }) }
    }
    const self = {
      now: await open([index]),
      async reload(isOnline: boolean) {
        self.now.destroy()
        await stop(self.now.store)
        self.now = await open(isOnline ? [index] : [])
        await pass(600)
      },
    }
    return self
  }
  const users = [await user(0), await user(1)] as const
  users[0].now.type({ insert: 'one\nmilk\nend' })
  await pass(600)
  return { server, users }
}

test(
  'a rejected format leaves a later change of another attribute',
  withVersions(async tools => {
    const { server, users } = await team(tools)
    const [ann] = users
    await ann.reload(false)
    ann.now.type({ insert: '!' }, { retain: 8 }, { retain: 1, marks: { block: { type: 'heading' } } })
    await tools.pass(600)
    ann.now.type({ retain: 9 }, { retain: 1, marks: { block: { type: 'heading', attrs: { textAlign: 'right' } } } })
    await ann.reload(true)
    expect(server.page.value.spans).toEqual([
      { text: 'one\nmilk', marks: {} },
      { text: '\n', marks: { block: { type: 'paragraph', attrs: { textAlign: 'right' } } } },
      { text: 'end\n', marks: {} },
    ])
  }),
)

test('all editors end equal, and text that was accepted stays unless it was deleted', async () => {
  const session = withVersions(async (tools, actions: [number, number, number][]) => {
    const { server, users } = await team(tools)
    const kept = new Set<string>()
    for (const [i, [who, action, number]] of actions.entries()) {
      const user = users[who] as (typeof users)[0]
      const text = user.now.text()
      const at = number % text.length
      const [start, end] = [at && text.lastIndexOf('\n', at - 1) + 1, text.indexOf('\n', at)]
      const letter = String.fromCharCode(0x4e00 + i)
      if (action < 2) await user.reload(action === 0)
      else if (action < 4) {
        user.now.edit([{ retain: at }, { insert: letter }], { isUndoable: false })
        user.now.units().splice(at, 0, [letter, {}])
        kept.add(letter)
      } else if (action === 4) user.now.type({ retain: at }, { insert: '\n' })
      else if (action === 5) user.now.type({ retain: at }, { insert: '!\n' })
      else if (action === 6)
        user.now.type({ retain: end }, { retain: 1, marks: { block: { type: 'heading', attrs: { [who]: i } } } })
      else if (action < 9 && end < text.length - 1) {
        const from = action === 7 ? start : end
        for (const unit of text.slice(from, end)) kept.delete(unit)
        user.now.type({ retain: from }, { delete: end + 1 - from })
      } else user.now[number % 3 ? 'undo' : 'redo']()
      await tools.pass(number % 2 ? 0 : 600)
    }
    for (const user of users) await user.reload(true)
    await tools.pass(5000)
    const fresh = modelEditor(server.page, { marks })
    fresh.pull()
    for (const { now } of users) expect(now.units()).toEqual(fresh.units())
    expect(fresh.text()).not.toContain('!')
    expect([...kept].filter(letter => fresh.text().split(letter).length !== 2)).toEqual([])
  })
  const actions = fc.array(fc.tuple(fc.nat(1), fc.nat(10), fc.nat(99)), { maxLength: 25, size: 'max' })
  await fc.assert(fc.asyncProperty(actions, session), { numRuns: byDepth(15, 150, 3000) })
})
