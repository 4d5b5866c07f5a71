// Independent Redis servers without persistence.

import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { askText } from './ask'
import { type ServerGroup, startGroup } from './group'
import { freePorts } from './ports'
import type { Pen, ServerNode } from './process'
import { program } from './programs'

/** Five by default. `settings` are lines for the configuration file; a line about `sentinel` makes the server one. */
export function startRedis(
  names: readonly string[] = ['a', 'b', 'c', 'd', 'e'],
  settings: readonly string[] = [],
): Promise<ServerGroup> {
  return startGroup<ServerGroup>('redis', async pen => {
    const ports = await freePorts(names.length)
    return { nodes: names.map((name, at) => addRedis(pen, name, ports[at] as number, settings)) }
  })
}

function addRedis(pen: Pen, name: string, port: number, settings: readonly string[]): ServerNode {
  const file = join(pen.folder, `${name}.conf`)
  writeFileSync(file, settings.join('\n'))
  const mode = settings.some(line => line.startsWith('sentinel'))
    ? ['--sentinel']
    : ['--save', '', '--appendonly', 'no']
  const where = ['--port', String(port), '--bind', '127.0.0.1', '--dir', pen.folder]
  return pen.add({
    name: `redis-${name}`,
    address: `127.0.0.1:${port}`,
    command: [program('redis-server'), file, ...mode, ...where],
    isReady: async pid => (await askText(port, 'INFO server')).includes(`process_id:${pid}\r`),
  })
}
