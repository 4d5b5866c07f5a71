// Redis servers that save each write before they answer, so they keep their data when they are killed.

import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import { askText } from '../../scripts/servers/ask'
import { type ServerGroup, startGroup } from '../../scripts/servers/group'
import { freePorts } from '../../scripts/servers/ports'
import { program } from '../../scripts/servers/programs'

export function startDurableRedis(count: number): Promise<ServerGroup> {
  return startGroup<ServerGroup>('redis', async pen => ({
    nodes: (await freePorts(count)).map((port, at) => {
      const name = `redis-${at + 1}`
      const folder = join(pen.folder, name)
      mkdirSync(folder)
      return pen.add({
        name,
        address: `127.0.0.1:${port}`,
        command: [
          program('redis-server'),
          ...['--port', String(port), '--bind', '127.0.0.1', '--dir', folder],
          ...['--save', '', '--appendonly', 'yes', '--appendfsync', 'always'],
        ],
        isReady: async pid => (await askText(port, 'INFO server')).includes(`process_id:${pid}\r`),
      })
    }),
  }))
}
