/** The processes of a job, and what all jobs ask of them. */

import type { Run } from '../shared/attempts'
import { type Child, startChild, withStarted } from '../shared/children'
import type { clientActions } from './clients'
import type { Content } from './peer'
import type { registerClientActions, registerServerActions } from './register'
import type { relayServerActions } from './relay-server'
import type { serverActions, Usage, usageActions } from './server'

/** The roles of a process, see `side.ts`. */
interface Roles {
  readonly server: ReturnType<typeof serverActions>
  readonly clients: ReturnType<typeof clientActions>
  readonly 'relay-server': ReturnType<typeof relayServerActions>
  readonly 'register-server': ReturnType<typeof registerServerActions>
  readonly 'register-clients': ReturnType<typeof registerClientActions>
}
type Role = keyof Roles
type Children<All extends readonly Role[]> = { -readonly [I in keyof All]: Child<Roles[All[I]]> }
export type Server = Child<Roles['server']>
export type Clients = Child<Roles['clients']>

/** The timeout for waiting on a server. */
const limitMs = 40_000
/** After this time, delayed acknowledgements have been sent and connections are idle. */
export const restMs = 1200

/** Runs `work` with a new process for each role, and ends them. */
export function withRoles<const All extends readonly Role[], R>(
  { file, peer }: Run,
  roles: All,
  work: (...children: Children<All>) => Promise<R>,
): Promise<R> {
  // The heap is for a thousand copies of a document.
  const nodeArgs = ['--expose-gc', '--max-old-space-size=6000']
  const starting = roles.map(role => startChild<Roles[Role]>(file, [peer, role], nodeArgs))
  return withStarted(starting, work as never)
}

/** Measures the server's resource use during some work. */
export async function during(
  server: Pick<Child<ReturnType<typeof usageActions>>, 'call'>,
  work: () => Promise<unknown>,
) {
  const before: Usage = await server.call('usage')
  await work()
  const after = await server.call('usage')
  return {
    ms: after.atMs - before.atMs,
    cpuMs: after.cpuMs - before.cpuMs,
    mainMs: after.mainMs - before.mainMs,
    reads: after.reads - before.reads,
    bytes: after.bytes - before.bytes,
    sentBytes: after.sentBytes - before.sentBytes,
  }
}

/** Returns the time at which all clients have this content. Throws on a timeout. */
export async function expectAll(all: readonly Clients[], { letters, rows }: Content): Promise<number> {
  const times = await Promise.all(all.map(clients => clients.call('untilAll', letters, rows, limitMs)))
  if (times.some(time => time === undefined))
    throw new Error(`Not all clients have ${letters} letters and ${rows} entries after ${limitMs / 1000} s.`)
  return Math.max(...(times as number[]))
}

/** All clients show the same text. */
export async function expectSame(all: readonly Clients[]): Promise<void> {
  const texts = new Set((await Promise.all(all.map(clients => clients.call('digests')))).flat())
  if (texts.size > 1) throw new Error(`The clients show ${texts.size} different texts.`)
}
