// Which servers are installed here, and what to do about those that are not.

import { accessSync, constants, readdirSync } from 'node:fs'
import { delimiter, join } from 'node:path'

/** The program of each server and the package of Debian that has it. */
export const packages = {
  etcd: { program: 'etcd', from: 'etcd-server' },
  nats: { program: 'nats-server', from: 'nats-server' },
  redis: { program: 'redis-server', from: 'redis-server' },
  memcached: { program: 'memcached', from: 'memcached' },
  postgres: { program: 'initdb', from: 'postgresql' },
} as const

/** Programs that only tests start, in front of a server. */
const proxies = { pgbouncer: { program: 'pgbouncer', from: 'pgbouncer' } } as const

export type Kind = keyof typeof packages

export const kinds = Object.keys(packages) as readonly Kind[]

/** Where a program is; undefined if it is not here. */
export function findProgram(name: string): string | undefined {
  return folders()
    .map(folder => join(folder, name))
    .find(isProgram)
}

/** Where a program is that `missing` did not name. */
export function program(name: string): string {
  const found = findProgram(name)
  if (found === undefined) throw new Error(`There is no ${name} here.`)
  return found
}

/** What to install for a server; undefined if it is here. */
export function missing(kind: Kind | keyof typeof proxies): string | undefined {
  const { program, from } = { ...packages, ...proxies }[kind]
  return findProgram(program) === undefined ? `There is no ${kind} here (apt-get install ${from}).` : undefined
}

/**
 * For tests: whether all these servers are here. Says which are not, and throws instead where REQUIRE_SERVERS=1 asks
 * for them.
 */
export function haveServers(...wanted: readonly (Kind | keyof typeof proxies)[]): boolean {
  const reasons = wanted.map(missing).filter(reason => reason !== undefined)
  if (reasons.length > 0 && process.env.REQUIRE_SERVERS === '1')
    throw new Error(`REQUIRE_SERVERS=1: ${reasons.join(' ')}`)
  for (const reason of reasons) console.log(`skipped: ${reason}`)
  return reasons.length === 0
}

/** Also where Debian puts servers, which is not on everybody's path; the newest PostgreSQL first. */
function folders(): readonly string[] {
  const postgres = '/usr/lib/postgresql'
  return [
    ...(process.env.PATH ?? '').split(delimiter),
    ...['/usr/sbin', '/usr/local/sbin'],
    ...listed(postgres)
      .sort((a, b) => Number(b) - Number(a))
      .map(version => join(postgres, version, 'bin')),
  ]
}

function listed(folder: string): string[] {
  try {
    return readdirSync(folder)
  } catch {
    return []
  }
}

function isProgram(file: string): boolean {
  try {
    accessSync(file, constants.X_OK)
    return true
  } catch {
    return false
  }
}
