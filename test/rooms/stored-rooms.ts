// Rooms with more stored data than one slice loads.

import { EventEmitter } from 'node:events'
import { type RoomServerOptions, rooms } from 'meldkit/rooms'
import type { Clock } from 'meldkit/store'
import { expect, onTestFinished } from 'vitest'
import { systemClock } from '../../src/runtime/platform'
import type { Schema } from '../../src/schema/schema'

/** Starts a server without a port. */
export async function serverOf<S extends Schema>(schema: S, options: RoomServerOptions<S>) {
  const errors: unknown[] = []
  const server = await rooms(schema, { server: new EventEmitter(), onError: error => errors.push(error), ...options })
  onTestFinished(async () => {
    await server.close()
    expect(errors).toEqual([])
  })
  return server
}

/** A clock that stands still, so that only the amount of work ends a slice. `onTurn` may delay the next one. */
export const slicingClock = (onTurn: () => unknown): Clock => ({
  ...systemClock,
  monotonicMs: () => 0,
  afterTurn: run => void Promise.resolve(onTurn()).then(run),
})
