// Independent memcached servers.

import { userInfo } from 'node:os'
import { askText } from './ask'
import { type ServerGroup, startGroup } from './group'
import { freePorts } from './ports'
import { program } from './programs'

export function startMemcached(size = 1, flags: readonly string[] = []): Promise<ServerGroup> {
  return startGroup<ServerGroup>('memcached', async pen => {
    const ports = await freePorts(size)
    const nodes = ports.map((port, at) =>
      pen.add({
        name: `memcached-${at + 1}`,
        address: `127.0.0.1:${port}`,
        // memcached runs as root only with an explicit user.
        command: [
          program('memcached'),
          ...['--listen=127.0.0.1', `--port=${port}`, '--udp-port=0', '--memory-limit=64'],
          `--user=${userInfo().username}`,
          ...flags,
        ],
        isReady: async pid => (await askText(port, 'stats')).includes(`STAT pid ${pid}\r`),
      }),
    )
    return { nodes }
  })
}
