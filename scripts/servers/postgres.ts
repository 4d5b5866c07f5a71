// A PostgreSQL server, and standbys that follow it, with a database `postgres` that its user of the same name may use
// without a password.

import { execFile, execFileSync } from 'node:child_process'
import { chownSync, mkdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { type ServerGroup, startGroup } from './group'
import { freePorts } from './ports'
import type { Pen, ServerNode } from './process'
import { program } from './programs'

export interface PostgresServer extends ServerGroup {
  /** For clients: `postgres://postgres@127.0.0.1:…/postgres`. */
  readonly url: string
  /** Starts a server that follows this one, and ends with it. */
  readonly standby: (name: string) => Promise<ServerNode>
}

interface PostgresSettings {
  /** True if commits wait for the disk, as a benchmark needs it. */
  readonly isSynced?: boolean
  /** True if the server also listens on a Unix socket in its data folder. */
  readonly hasSocket?: boolean
}

export function startPostgres(settings: PostgresSettings = {}): Promise<PostgresServer> {
  return startGroup<PostgresServer>('postgres', async pen => {
    const primary = await added(pen, 'postgres', settings, data => [
      ...['initdb', '-D', data, '-U', 'postgres', '-A', 'trust'],
      ...['-E', 'UTF8', '--locale=C', '--no-sync'],
    ])
    return {
      nodes: [primary],
      url: `postgres://postgres@${primary.address}/postgres`,
      async standby(name) {
        const server = ['-h', '127.0.0.1', '-p', String(primary.port), '-U', 'postgres']
        const node = await added(pen, name, settings, data => [
          ...['pg_basebackup', ...server, '-D', data, '-d', `application_name=${name}`],
          ...['-R', '-X', 'stream', '-c', 'fast', '--no-sync'],
        ])
        await node.start()
        return node
      },
    }
  })
}

/** Prepares a data folder with a PostgreSQL program, and adds a server for it that is not started yet. */
async function added(
  pen: Pen,
  name: string,
  { isSynced = false, hasSocket = false }: PostgresSettings,
  maker: (data: string) => readonly string[],
): Promise<ServerNode> {
  const [port = 0] = await freePorts(1)
  const data = join(pen.folder, `${name}-data`)
  mkdirSync(data, { mode: 0o700 })
  const asOwner = ownerOf(data)
  const [make = '', ...how] = maker(data)
  await run([...asOwner, program(make), ...how])
  const settings = {
    listen_addresses: '127.0.0.1',
    port,
    unix_socket_directories: hasSocket ? data : '',
    // Without fsync, data still survives a crash of the server, but not one of the machine.
    fsync: isSynced ? 'on' : 'off',
  }
  const given = Object.entries(settings).flatMap(([name, value]) => ['-c', `${name}=${value}`])
  return pen.add({
    name,
    address: `127.0.0.1:${port}`,
    command: [...asOwner, program('postgres'), '-D', data, ...given] as [string, ...string[]],
    // The pid file has the process id on line 1, and the status on line 8.
    async isReady(pid) {
      const lines = readFileSync(join(data, 'postmaster.pid'), 'utf8').split('\n')
      return lines[0] === String(pid) && ['ready', 'standby'].includes(lines[7]?.trim() ?? '')
    },
    // Stops at once, but frees the shared memory, unlike SIGKILL.
    ends: 'SIGQUIT',
  })
}

/**
 * PostgreSQL does not run as root. Hands the folder to its user, and returns a command prefix that switches to that
 * user.
 */
export function ownerOf(folder: string): readonly string[] {
  if (process.getuid?.() !== 0) return []
  const [uid = 0, gid = 0] = ['-u', '-g'].map(which =>
    Number(execFileSync('id', [which, 'postgres'], { encoding: 'utf8' })),
  )
  chownSync(folder, uid, gid)
  return [program('setpriv'), `--reuid=${uid}`, `--regid=${gid}`, '--clear-groups']
}

async function run([command = '', ...args]: readonly string[]): Promise<void> {
  await promisify(execFile)(command, args, { cwd: '/' })
}
