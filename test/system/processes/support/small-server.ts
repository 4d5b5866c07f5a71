// A room server for a small heap: `small-server.ts [validated]`. It sends its port, and then each error, to its parent.
// A message from the parent sets the share of the heap that the process fills with data of its own.

import { getHeapStatistics } from 'node:v8'
import { rooms } from 'meldkit/rooms'
import { action, actionsOf, rulesOf } from 'meldkit/store'
import { z } from 'zod'
import { heapGauge, oldSpaceBytes } from '../../../../src/rooms/heap'
import { carts, schema, validated } from './shapes'

const isValidated = process.argv[2] === 'validated'
const own = isValidated ? validated : schema
const keyed = z.tuple([z.string(), z.unknown()])
const actions = actionsOf(own)({
  put: action(keyed, ({ edit }, [key, value]) => void edit.rows.set(key, value as never)),
  book: action(keyed, ({ edit }, [key, value]) => void edit.seats.set(key, value as never)),
  plan: action(keyed, ({ later, now }, args) => void later({ action: 'put', args: args as never, at: now + 1e9 })),
  count: action(carts, (_, all) => all.length),
})
const server = await rooms(own, {
  port: 0,
  host: '127.0.0.1',
  actions,
  ...(isValidated && { rules: rulesOf(own, { rows: ({ after }) => [...after].length < 1000 || 'Too many rows.' }) }),
  authorize: ({ credentials }) => (credentials === 'reader' ? {} : true),
  onError: error => process.send?.(String(error)),
  onRefused: ({ reason }) => process.send?.(reason),
})

const ballast: number[][] = []
process.on('disconnect', () => process.exit())
process.on('message', (share: number) => {
  ballast.length = 0
  // Nothing fits into a share of 0, so this collects the garbage.
  if (share > 0) heapGauge().fits(0, 0)
  while (getHeapStatistics().used_heap_size < share * oldSpaceBytes()) ballast.push(new Array(100_000).fill(0))
  process.send?.('filled')
})
process.send?.({ port: server.address()?.port, budget: server.status().memoryBytesMax })
