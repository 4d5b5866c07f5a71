// The race for seats on two processes over PostgreSQL.
// @module-tag search

import { test } from 'vitest'
import { haveServers } from '../../../scripts/servers/programs'
import { race } from '../processes/support/race'
import { startEngine } from './support/room-processes'

test.skipIf(!haveServers('postgres'))(
  '200 clients buy 2,000 seats once each, while the owner of their room is killed ten times',
  { timeout: 300_000 },
  async () => race(2, 'postgres', (await startEngine('postgres')).address),
)
