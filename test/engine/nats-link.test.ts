// Creating a stream in NATS while another client creates it too.

import { ok } from 'meldkit'
import { expect, test, vi } from 'vitest'
import { type NatsLink, streamOf } from '../../src/adapters/engine/nats-link'

test('a stream that another client has just created is found', async () => {
  const info = vi.fn().mockResolvedValueOnce(undefined).mockResolvedValue({ created: 'now' })
  const manager = {
    streams: { info, add: () => Promise.reject(new Error('subjects overlap with an existing stream')) },
  }
  const link = { breaks: () => 0, read: async (work: (client: unknown) => unknown) => ok(await work({ manager })) }
  expect(await streamOf(link as unknown as NatsLink, { name: 's' }).ensure({ deadlineMs: 1 })).toEqual(
    ok({ created: 'now' }),
  )
})
