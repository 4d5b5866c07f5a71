// A shop with private orders in a strong map, for the tests of row rules and filters.

import { lwwMap, register, type Schema, strong } from 'meldkit'
import { type Permissions, type Rules, rulesOf, type Store, type StoreOptions } from 'meldkit/store'
import type { World } from '../../quorum/maps'

export interface Order {
  readonly [name: string]: string
  readonly owner: string
  readonly note: string
}

export interface User {
  readonly id: string
}

export const Shop = {
  orders: strong(lwwMap<Order>(), { group: 'shop' }),
  revenue: strong(register(0), { group: 'shop' }),
}
export type ShopStore = Store<typeof Shop>

export const ownOrders = rulesOf<typeof Shop, User>(Shop, {
  orders: { read: ({ user, row }) => row.owner === user.id || row.owner === 'all' },
})

/** A client's user is the first word of its name. */
export const grantOf = (name: string): Permissions => ({ strong: true, user: { id: name.split(' ')[0] } })

/** Opens servers with rules. Clients reach only servers, and `at` limits which. */
export async function openServers<S extends Schema>(
  world: World,
  schema: S,
  members: readonly string[],
  rules: Rules<User>,
  options: StoreOptions = {},
) {
  const authorize: StoreOptions['authorize'] = (_, { name }) => members.includes(name) || grantOf(name)
  const openServer = (name: string) => world.openWith(schema, name, { members, rules, authorize, ...options })
  const servers: Store<S>[] = []
  for (const name of members) servers.push(await openServer(name))
  const clients = new Set<string>()
  function openClient<T extends Schema = S>(name: string, more: StoreOptions & { at?: string; schema?: T } = {}) {
    const { at, schema: own = schema, ...rest } = more
    for (const other of [...clients, ...members.filter(each => each !== (at ?? each))])
      if (other !== name) world.hub.cut(name, other)
    clients.add(name)
    return world.openWith(own as T, name, { members, ...rest })
  }
  return { servers, server: servers[0]!, openServer, openClient }
}

/** Returns all that is on a disk, as text. */
export function diskText(world: World, name: string): string {
  return [...world.disk(name).records()].map(([key, value]) => key + Buffer.from(value).toString('latin1')).join()
}

export const keysOf = (rows: ReadonlyMap<string, unknown> | undefined): string[] => [...(rows?.keys() ?? [])].sort()
