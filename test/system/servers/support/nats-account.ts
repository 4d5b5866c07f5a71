// A NATS account for one test, and engines whose requests that test can delay.

import { execFileSync } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { jetstreamManager } from '@nats-io/jetstream'
import { connect } from '@nats-io/transport-node'
import { build } from 'esbuild'
import { natsRelay } from 'meldkit/engine/nats'
import type { rooms } from 'meldkit/rooms'
import { onTestFinished } from 'vitest'
import { type NatsOptions, startNats } from '../../../../scripts/servers/nats'
import { type NatsLink, natsLink } from '../../../../src/adapters/engine/nats-link'
import { relayOver } from '../../../../src/adapters/engine/nats-relay'
import type { schema } from '../../../rooms/schema'

export async function natsAccount({ size = 1, ...limits }: NatsOptions = {}) {
  const cluster = await startNats({ size, ...limits })
  const options = { servers: cluster.nodes.map(({ address }) => address), replicas: size }
  const connection = await connect({ servers: options.servers })
  onTestFinished(async () => {
    await connection.close()
    await cluster.stop()
  })
  const { streams } = await jetstreamManager(connection)
  return {
    options,
    connection,
    engine: (name = 'meldkit') => natsRelay({ ...options, name }),
    /** Resolves to the rooms that have a stream, including an empty one. */
    async rooms(name = 'meldkit'): Promise<string[]> {
      const found: string[] = []
      for await (const { config } of streams.list(`${name}.stream.*`)) found.push(JSON.parse(config.description!))
      return found.flatMap(stream => /^rooms\/([^~].*)/.exec(stream)?.[1] ?? []).sort()
    },
    /** Returns an engine that awaits `before` ahead of each request. It receives `delete` for a stream's deletion. */
    delayed(before: (kind: 'read' | 'write' | 'delete') => unknown) {
      const link = natsLink(options)
      onTestFinished(link.close)
      const write: NatsLink['write'] = async (send, ...rest) => {
        await before('write')
        return link.write(
          (client, ms) => {
            const own = client.manager.streams
            const remove = async (name: string) => (await Promise.all([before('delete')])) && own.delete(name)
            const streams = Object.assign(Object.create(own), { delete: remove })
            return send({ ...client, manager: Object.assign(Object.create(client.manager), { streams }) }, ms)
          },
          ...rest,
        )
      }
      const read: NatsLink['read'] = async (...all) => (await Promise.all([before('read')])) && link.read(...all)
      return relayOver({ ...link, read, write }, 'nats')
    },
  }
}

interface Release {
  readonly rooms: typeof rooms
  readonly natsRelay: typeof natsRelay
  readonly schema: typeof schema
}

/** Resolves to the room server of a release, from git. It needs a clone with its history. */
export async function releasedServer(commit: string): Promise<Release> {
  mkdirSync('.generated', { recursive: true })
  const folder = mkdtempSync(join(process.cwd(), '.generated', 'released-'))
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }))
  const files = ['src', 'tsconfig.json', 'test/rooms/schema.ts']
  execFileSync('git', ['archive', '-o', join(folder, 'files.tar'), commit, ...files])
  execFileSync('tar', ['-xf', 'files.tar'], { cwd: folder })
  const contents = ['src/rooms/index', 'src/adapters/engine/nats', 'test/rooms/schema']
    .map(file => `export * from './${file}'`)
    .join('\n')
  const outfile = join(folder, 'release.mjs')
  const options = { bundle: true, platform: 'node', format: 'esm', packages: 'external', logLevel: 'silent' } as const
  await build({ ...options, stdin: { contents, resolveDir: folder }, tsconfig: join(folder, 'tsconfig.json'), outfile })
  return import(pathToFileURL(outfile).href)
}
