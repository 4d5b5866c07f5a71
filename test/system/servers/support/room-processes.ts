// Real engines and processes that serve rooms. They end with their test.

import { fork } from 'node:child_process'
import { once } from 'node:events'
import { onTestFinished } from 'vitest'
import { startNats } from '../../../../scripts/servers/nats'
import { startPostgres } from '../../../../scripts/servers/postgres'
import { startRedis } from '../../../../scripts/servers/redis'
import { program } from '../../processes/support/bundle'
import type { EngineKind } from './relays'

/** Resolves to the one node of a new engine. `settings` are for Redis. */
export async function startEngine(kind: EngineKind, settings: readonly string[] = []) {
  const starts = {
    redis: () => startRedis(['a'], settings),
    nats: () => startNats({ size: 1 }),
    postgres: startPostgres,
  }
  const engine = await starts[kind]()
  onTestFinished(engine.stop)
  return engine.nodes[0]!
}

let bundled: Promise<string> | undefined

export async function startProcess(kind: EngineKind, address: string, ...mode: ['workers'] | []) {
  bundled ??= program('room-server')
  const child = fork(await bundled, [kind, address, ...mode], { stdio: ['ignore', 'ignore', 'ignore', 'ipc'] })
  onTestFinished(() => void child.kill('SIGKILL'))
  const [port] = await once(child, 'message')
  const status = async () => child.send('status') && (await once(child, 'message'))[0]
  return { child, url: `ws://127.0.0.1:${port}/a`, status, hasRoom: async () => (await status()).rooms > 0 }
}
