// The first program of docs/buckets.md. DATABASE_URL is the URL of a PostgreSQL database.

// #region handler
import { createServer } from 'node:http'
import { addWinsSet, eventual, register, strong } from 'meldkit'
import { buckets } from 'meldkit/buckets'
import { postgresBackend } from 'meldkit/quorum'
import pg from 'pg'

const pool = new pg.Pool({ connectionString: process.env.DATABASE_URL }).on('error', console.error)
const schema = { carts: eventual(addWinsSet<string>()), seats: strong(register('free')) }
const db = buckets(schema, { main: postgresBackend(pool) }, { expire: { carts: '30d' } })

function route(method = 'GET', url = '/') {
  const [, bucket, key = '', name = ''] = url.split('/')
  if (method === 'GET' && bucket === 'carts') return db.carts.read(key)
  if (method === 'PUT' && bucket === 'carts') return db.carts.change(key, cart => cart.add(name))
  if (method === 'PUT' && bucket === 'seats')
    return db.seats.change(key, (seat, owner = 'free') => owner === 'free' && seat.set(name))
  return undefined
}

const server = createServer(async (request, response) => {
  const outcome = await route(request.method, request.url)
  if (outcome === undefined) response.writeHead(404).end()
  else if (outcome.kind === 'ok') response.end(JSON.stringify(outcome.value ?? null))
  else response.writeHead(503).end(outcome.kind)
}).listen(Number(process.env.PORT ?? 3000), '127.0.0.1')

// #endregion

export { pool, server }
