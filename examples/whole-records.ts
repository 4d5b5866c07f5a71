// The code of docs/whole-records.md.

// #region use
import { eventual, lwwRegister, orMap, struct } from 'meldkit'
import { open } from 'meldkit/store'

const Item = struct({ title: lwwRegister(''), done: lwwRegister(false) })
const store = await open({ items: eventual(orMap(Item, { onConflict: 'keep' })) })
// #endregion
await store.close()

// The rest checks the page's statements about conflicts.

import { change, merge, replica, view } from 'meldkit'

function deleteWhileTicking(onConflict?: 'keep' | 'delete') {
  const Items = orMap(Item, { onConflict })
  const [alice] = change(Items, replica(Items, 'alice'), items => items.at('1').title.set('milk'))
  const bob = merge(Items, replica(Items, 'bob'), alice)
  const [deleted] = change(Items, alice, items => items.delete('1'))
  const [ticked] = change(Items, bob, items => items.at('1').done.set(true))
  return [...view(Items, merge(Items, deleted, ticked)).values()]
}

deleteWhileTicking('keep') // => [{ done: true, title: 'milk' }]
deleteWhileTicking('delete') // => []
deleteWhileTicking() // => [{ done: true, title: '' }]
