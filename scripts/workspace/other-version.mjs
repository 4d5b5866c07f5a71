// Two versions work side by side. Where their objects meet, one error names both. The argument is our version.

import assert from 'node:assert/strict'

const [ours, next] = await Promise.all(['server', 'next'].map(folder => import(`./${folder}/meldkit.mjs`)))
const schemaOf = ({ eventual, text, lwwMap }) => ({ note: eventual(text()), prices: eventual(lwwMap()) })
const schema = schemaOf(ours)
const [own, foreign] = [await ours.open(schema), await next.open(schemaOf(next))]
foreign.note.change(note => note.insert(0, 'tea'))
own.import(foreign.export())
assert.equal(own.note.value, 'tea')

const meetings = [
  () => ours.open(schemaOf(next)),
  () => ours.testRooms(schemaOf(next), {}),
  () => ours.open(schema, { rules: next.rulesOf(schema, {}) }),
  () => ours.testRooms(schema, { rules: next.rulesOf(schema, {}) }),
  () => ours.open(schema, { actions: next.actionsOf(schema)({}) }),
  () => ours.struct({ title: next.text() }),
  () => ours.replica(next.text(), 'ann'),
  () => ours.change(next.text(), next.replica(next.text(), 'ann'), note => note.insert(0, 'a')),
  () => ours.undoOf(foreign, ['note']),
  () => ours.editing(foreign.note),
  () => ours.callsOf(foreign),
  () => ours.pendingChanges(foreign),
  () => ours.sum(price => price)(foreign.prices.value),
]
const names = `comes from Meldkit 99.0.0, and was passed to Meldkit ${process.argv[2]}. These two copies`
for (const meet of meetings) await assert.rejects(async () => meet(), { message: new RegExp(names) }, `${meet}`)
await Promise.all([own.close(), foreign.close()])
