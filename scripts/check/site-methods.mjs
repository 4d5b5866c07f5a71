// Part of site.mjs: reads the methods of real data types, handles and a store, which their pages must list.
// The site finds them in the types instead, so a mistake there cannot repeat itself here.

import { isAsyncFunction } from 'node:util/types'
import * as meldkit from 'meldkit'
import { open } from 'meldkit/store'
import { latticeRegister, maxLattice } from 'meldkit/types'

const { change, guarantees, lwwMap, pnCounter, presence, register, replica } = meldkit
/** Every data type accepts one of these. Some have other methods with other arguments. */
const argumentLists = [[], [0], [{}], [pnCounter()], [pnCounter(), { onConflict: 'keep' }]]

/** Texts and lists keep these beside their edit methods. No public type has them. */
const internals = ['scope', 'child', 'parts', 'kind', 'plain', 'snapshot', 'setOverlapping']

/** Returns the names of an object's own and inherited members. */
function membersOf(object) {
  if (object === null || object === Object.prototype) return []
  const own = Object.getOwnPropertyNames(object).filter(name => name !== 'constructor')
  return [...own, ...membersOf(Object.getPrototypeOf(object))]
}

/** Returns the data types that an export creates. Most exports create none, and `withInitial` only wraps one. */
function dataTypesOf(create) {
  if (isAsyncFunction(create)) return []
  return argumentLists.flatMap(args => {
    try {
      const type = create(...args)
      return type?.tag && type.edit && type.edit !== args[0]?.edit ? [type] : []
    } catch {
      return []
    }
  })
}

function editMethodsOf(type) {
  let methods
  change(type, replica(type, 'reader'), edit => {
    methods = membersOf(edit)
  })
  return methods.filter(name => !internals.includes(name))
}

async function handleMethodsOf(field) {
  const store = await open({ field }, { replica: 'reader', members: ['reader'] })
  await store.close()
  return membersOf(store.field)
}

/** Returns each page of the reference with the members that it must list. */
export async function requiredMembers() {
  const pages = []
  for (const [name, create] of Object.entries({ ...meldkit, latticeRegister: () => latticeRegister(maxLattice) })) {
    const types = dataTypesOf(create)
    const entry = name === 'latticeRegister' ? 'meldkit/types' : 'meldkit'
    if (types.length > 0)
      pages.push({ path: `${entry}/functions/${name}`, members: types.flatMap(editMethodsOf), hasValue: true })
  }
  for (const [name, declare] of Object.entries(meldkit).filter(([name]) => name in guarantees)) {
    const types = name === 'weak' ? [presence()] : [register(0), pnCounter(), lwwMap()]
    const fields = types.map(type => declare(type, name === 'bounded' ? { staleness: '5s' } : undefined))
    pages.push({ path: `meldkit/functions/${name}`, members: (await Promise.all(fields.map(handleMethodsOf))).flat() })
  }
  const store = await open({ field: meldkit.eventual(pnCounter()) })
  await store.close()
  return [
    ...pages,
    { path: 'meldkit/store/interfaces/Store', members: membersOf(store).filter(name => name !== 'field') },
  ]
}
