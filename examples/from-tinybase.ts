// The code of docs/migrating/tinybase.md.

const json = '[{"pets":{"fido":{"species":"dog","price":5},"felix":{"species":"cat"}}},{"open":true}]'

// #region import
import { eventual, lwwMap, lwwRegister, orMap, struct } from 'meldkit'
import { editing } from 'meldkit/edit'
import { open } from 'meldkit/store'

const Pet = struct({ species: lwwRegister(''), price: lwwRegister(0) })
const store = await open({
  pets: eventual(orMap(Pet, { onConflict: 'keep' })),
  values: eventual(lwwMap()),
})

const [tables, values] = JSON.parse(json) // from TinyBase's store.getJson()
editing(store.pets).reconcile(tables.pets)
editing(store.values).reconcile(values)
store.pets.value.get('felix') // => { species: 'cat', price: 0 }
// #endregion
store.values.value // => { open: true }
await store.close()
