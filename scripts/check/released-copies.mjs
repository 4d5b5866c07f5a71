// Part of `node scripts/check/released.mjs`: where objects of a released version meet those of dist/, the error names
// both versions. A store could not rebase the changes of the other version's types.

import { rejects } from 'node:assert'
import * as meldkit from 'meldkit'
import { editing, undoOf } from 'meldkit/edit'
import { callsOf, open } from 'meldkit/store'

const leaves = ['text', 'list', 'movableList', 'tree', 'presence', 'lwwMap', 'mvMap', 'addWinsSet']
const typesOf = library => [
  ...[...leaves, 'pnCounter', 'boundedCounter', 'enableWinsFlag'].flatMap(name => library[name]?.() ?? []),
  library.lwwRegister(0),
  library.richText({ bold: {} }),
  library.orMap(library.text()),
]

const refuses = meet =>
  rejects(async () => meet(), /comes from Meldkit 0\.\d.*, and was passed to Meldkit 0\.\d.* two copies/, `${meet}`)

/** `old` has the exports of the released version. */
export async function checkCopies(old) {
  for (const type of typesOf(old)) {
    await refuses(() => open({ field: old.eventual(type) }))
    await refuses(() => open({ field: meldkit.eventual(meldkit.struct({ type })) }))
  }
  // The first release has neither rules nor rebasing.
  if (old.rulesOf === undefined) return
  for (const type of typesOf(meldkit)) await refuses(() => old.open({ field: meldkit.eventual(type) }))
  const store = await old.open({ prices: old.eventual(old.lwwMap()) })
  await refuses(() => undoOf(store, ['prices']))
  await refuses(() => editing(store.prices))
  await refuses(() => callsOf(store))
  await refuses(() => meldkit.sum(price => price)(store.prices.value))
  await refuses(() => open({}, { rules: old.rulesOf({}, {}) }))
  await store.close()
}
