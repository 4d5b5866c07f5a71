// The HTTP recipe of docs/containers.md. Tested in test/replica/containers.test.ts.

import { addWinsSet, type Delta, decode, encode, merge, type Replica, replica } from 'meldkit'

// #region save
export const Cart = addWinsSet<string>()
type Cart = typeof Cart

export const table = 'create table carts (id text primary key, version int, state bytea, recent bytea[])'

/** A `pg` pool or PGlite. */
export interface Database {
  query(sql: string, values: unknown[]): Promise<{ rows: unknown[] }>
}

/** `plan` returns a delta to save and a result. It runs again if another request saved first. */
export async function update<Result>(
  database: Database,
  id: string,
  plan: (cart: Replica<Cart>, recent: Delta<Cart>[]) => readonly [Delta<Cart>, Result],
): Promise<Result> {
  for (;;) {
    const { rows } = await database.query('select version, state, recent from carts where id = $1', [id])
    const row = rows[0] as { version: number; state: Uint8Array; recent: Uint8Array[] } | undefined
    const recent = row?.recent ?? []
    const cart = replica(Cart, crypto.randomUUID(), row && decode(Cart, row.state))
    const deltas = recent.map(bytes => decode(Cart, bytes))
    const [delta, result] = plan(cart, deltas)
    const next = merge(Cart, cart, delta)
    if (next === cart) return result

    const kept = [...recent, encode(Cart, delta)].filter(bytes => bytes.length < 10_000).slice(-100)
    const saved = await database.query(
      `insert into carts values ($1, $2, $3, $4) on conflict (id) do update
       set version = $2, state = $3, recent = $4 where carts.version = $2 - 1 returning id`,
      [id, (row?.version ?? 0) + 1, encode(Cart, next), kept],
    )
    if (saved.rows.length > 0) return result
  }
}

// #endregion

import type { IncomingMessage, ServerResponse } from 'node:http'
import { changesSince, DecodeError, fromJson, InvariantError, toJson } from 'meldkit'

/** Reads `{ seen, delta }`, or returns undefined if the body is too long or invalid. */
async function readBody(request: IncomingMessage) {
  const chunks: Buffer[] = []
  let length = 0
  for await (const chunk of request) {
    length += chunk.length
    if (length <= 1_000_000) chunks.push(chunk)
  }
  try {
    const { seen, delta } = Object(JSON.parse(length <= 1_000_000 ? Buffer.concat(chunks).toString() : ''))
    return { seen, delta: fromJson(Cart, delta, { stampMax: (Date.now() + 60_000) * 1024 }) }
  } catch (error) {
    if (error instanceof SyntaxError || error instanceof DecodeError) return undefined
    throw error
  }
}

// POST /carts/:id
export const handler = (database: Database) => async (request: IncomingMessage, response: ServerResponse) => {
  try {
    const id = /^\/carts\/([\w-]{1,64})$/.exec(request.url ?? '')?.[1]
    if (request.method !== 'POST' || id === undefined) return response.writeHead(404).end()
    const body = await readBody(request)
    if (body === undefined) return response.writeHead(400).end()
    const answer = await update(database, id, (cart, recent) => [
      body.delta,
      changesSince(Cart, cart, body.seen, recent).delta,
    ])
    return response.writeHead(200, { 'content-type': 'application/json' }).end(JSON.stringify(toJson(Cart, answer)))
  } catch (error) {
    if (error instanceof InvariantError) return response.writeHead(400).end() // an invalid `seen`, or a fork
    console.error(error)
    return response.writeHead(500).end()
  }
}

/** Sends the merged deltas that the server has not confirmed. Returns a delta to merge. Safe to retry. */
export async function exchange(url: string, cart: Replica<Cart>, unsent: Delta<Cart>): Promise<Delta<Cart>> {
  const body = JSON.stringify({ seen: cart.seen, delta: toJson(Cart, unsent) })
  const response = await fetch(url, { method: 'POST', body })
  if (!response.ok) throw new Error(`Sync failed with status ${response.status}`)
  return fromJson(Cart, await response.json())
}

import { change } from 'meldkit'

export const removeItem = (database: Database, id: string, item: string) =>
  update(database, id, cart => [change(Cart, cart, items => items.remove(item))[1], undefined])
