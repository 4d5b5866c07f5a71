// Finds the installed servers, and explains how to install missing ones.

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

/** Returns the path of a program, or undefined if it is not installed. */
export function findProgram(name: string): string | undefined {
  return folders()
    .map(folder => join(folder, name))
    .find(isProgram)
}

/** Returns the path of a program that must be installed. */
export function program(name: string): string {
  const found = findProgram(name)
  if (found === undefined) throw new Error(`There is no ${name} here.`)
  return found
}

/** Returns installation advice, or undefined if the server is installed. */
export function missing(kind: Kind | keyof typeof proxies): string | undefined {
  const { program, from } = { ...packages, ...proxies }[kind]
  return findProgram(program) === undefined ? `There is no ${kind} here (apt-get install ${from}).` : undefined
}

/** True if all these servers are installed. Prints the missing ones, or throws if REQUIRE_SERVERS=1. */
export function haveServers(...wanted: readonly (Kind | keyof typeof proxies)[]): boolean {
  const reasons = wanted.map(missing).filter(reason => reason !== undefined)
  if (reasons.length > 0 && process.env.REQUIRE_SERVERS === '1')
    throw new Error(`REQUIRE_SERVERS=1: ${reasons.join(' ')}`)
  for (const reason of reasons) console.log(`skipped: ${reason}`)
  return reasons.length === 0
}

/** Returns PATH and Debian's folders for servers, with the newest PostgreSQL first. */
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
