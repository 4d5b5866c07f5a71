// Strong data in a fake NATS stream that loses its tail, as after a power failure of all servers.

import { expect, test } from 'vitest'
import type { NatsClient, NatsLink } from '../../../src/adapters/engine/nats-link'
import { strongOver } from '../../../src/adapters/engine/nats-strong'

interface Stored {
  readonly seq: number
  readonly subject: string
  readonly data: Uint8Array
  readonly header: { readonly get: (name: string) => string }
}

test('after a reconnect, a client drops a cached value that the servers lost', async () => {
  let messages: readonly Stored[] = []
  const streams = {
    info: async () => ({ created: '2026-01-01', config: {} }),
    getMessage: async (_: string, { seq }: { readonly seq: number }) => messages.find(each => each.seq >= seq) ?? null,
  }
  const publish = async (subject: string, data = new Uint8Array(), { headers }: { headers: Stored['header'] }) => {
    const seq = messages.length + 1
    messages = [...messages, { seq, subject, data, header: headers }]
    return { seq }
  }
  const client = { manager: { streams }, jetstream: { publish } } as unknown as NatsClient
  let breaks = 0
  const ask = async (asked: (client: NatsClient, ms: number) => Promise<unknown>) => ({
    kind: 'ok',
    value: await asked(client, 1000),
  })
  const link = {
    ...{ name: 'x', replicas: 1, bytesMax: () => 1000, read: ask, write: ask, notify() {} },
    breaks: () => breaks,
  } as unknown as NatsLink

  const [old, other] = [strongOver(link, ''), strongOver(link, '')]
  const deadline = { deadlineMs: 1000 }
  const found = async (engine: typeof old) => {
    const read = await engine.read(['k'], deadline)
    return read.kind === 'ok' ? read.value[0] : undefined
  }
  const write = async (byte: number) => {
    const revision = (await found(old))?.revision ?? ''
    await old.compareAndSet([{ key: 'k', revision, value: Uint8Array.of(byte) }], deadline)
  }
  await write(1)
  const kept = messages
  await write(2)
  expect((await found(old))?.value).toEqual(Uint8Array.of(2))

  messages = kept
  breaks++
  for (const engine of [old, other]) expect((await found(engine))?.value).toEqual(Uint8Array.of(1))
})
