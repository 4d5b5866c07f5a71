// A PostgreSQL connection that hangs on its first statement is released to the pool.
// @module-tag slow

import { type PostgresClient, type PostgresPool, postgresRelay, postgresStrong } from 'meldkit/engine/postgres'
import { expect, test } from 'vitest'

/** A pool of one connection that never responds. `given` records each release, and if it was marked as broken. */
function silentPool() {
  const given: (boolean | undefined)[] = []
  const client: PostgresClient = {
    query: () => new Promise(() => {}),
    release: isBroken => void given.push(isBroken),
    on: () => client,
  }
  const pool: PostgresPool = { connect: async () => client, on: () => pool, removeListener: () => pool }
  return { pool, given }
}

test.each([undefined, 'local'] as const)('a hung connection is released (commit: %s)', async synchronousCommit => {
  const { pool, given } = silentPool()
  const options = synchronousCommit && { synchronousCommit }
  const [strong, relay] = [postgresStrong(pool, options), postgresRelay(pool, options)]
  expect(await strong.read(['x'], { deadlineMs: 20 })).toMatchObject({ kind: 'failed' })
  // Nothing was written yet.
  expect(await relay.publish('x', Uint8Array.of(1), { deadlineMs: 20 })).toMatchObject({ kind: 'failed' })
  expect(given).toEqual([true, true])
  await Promise.all([strong.close(), relay.close()])
})
