/** The requests of one call about one key: reading enough servers, storing a record, and copying a version. */

import { deferred } from '../quorum/kv/backend'
import type { Call } from './call'
import type { BucketPlan } from './core/bucket'
import { checkManifest, type ManifestUpdate, manifestKey } from './core/manifest'
import { absorb, type Held, join } from './core/merge'
import { decodeRecord, encodeRecord, type KeyRecord, noVersion, type Version } from './core/record'
import type { Server } from './servers'

export interface Answer extends Held {
  readonly server: Server
  readonly generation: string
  readonly isReadOnly: boolean
  /** Present if the server's manifest does not cover the bucket yet. */
  readonly update: ManifestUpdate | undefined
}

/** Resolves to true if it was stored, to false if the server had changed, and to `undefined` without an answer. */
type Stored = Promise<boolean | undefined>

export interface KeyRequests {
  /**
   * Reads `needed` servers, among them `home` if it is given. The answers are in the caller's order of the servers.
   * There are none if too few servers answer.
   */
  readonly gather: (needed: number, home?: string) => Promise<readonly Answer[]>
  /** Reads all these servers, and waits at most `ms` for them. */
  readonly survey: (servers: readonly Server[], ms: number) => Promise<readonly Answer[]>
  readonly merged: (answers: readonly Answer[]) => Version
  /** Makes a server's manifest cover the bucket. */
  readonly enroll: (answer: Answer) => Stored
  /** Replaces the record that a server answered with. Without `next`, it removes the key. */
  readonly replace: (answer: Answer, next: KeyRecord | undefined) => Stored
  /** Merges a version into servers. Resolves when `needed` have it, and continues with the rest until `done`. */
  readonly copy: (
    version: Version,
    needed: number,
    servers: readonly Server[],
    home?: Server,
  ) => Promise<{ readonly by: readonly string[]; readonly done: Promise<unknown> }>
  /** Returns the servers that were read so far. */
  readonly asked: () => readonly Server[]
  /** Waits a random time that grows with the number of lost races. */
  readonly backOff: (server: Server, losses: number) => Promise<void>
}

/** Keys with one leading `~` are internal to `quorumKv`, so both can use one prefix or table. */
export const recordPrefix = '~b/'
export const keyPrefixOf = ({ name }: BucketPlan): string => `${recordPrefix}${name}/`

/** The nodes of a cluster each have a generation, and each restart adds one. */
const generationsMax = 1024

/** Resolves to the results so far, once `isEnough` accepts them, more than `spare` are missing, or all have settled. */
function collect<Result>(
  promises: readonly Promise<Result | undefined>[],
  isEnough: (results: readonly Result[]) => boolean,
  spare = Infinity,
): readonly [Promise<void>, results: () => readonly Result[]] {
  const [decided, decide] = deferred()
  const found: (Result | undefined)[] = []
  const results = (): readonly Result[] => found.filter(result => result !== undefined)
  let settled = 0
  for (const [at, promise] of promises.entries())
    void promise.then(result => {
      found[at] = result
      const some = results()
      if (++settled === promises.length || isEnough(some) || settled - some.length > spare) decide()
    })
  if (promises.length === 0 || isEnough([])) decide()
  return [decided, results]
}

export function keyRequests(call: Call, plan: BucketPlan, key: string): KeyRequests {
  const { servers } = call
  const storedKey = keyPrefixOf(plan) + key
  /** The latest read of each server. A copy starts from it, which saves a request. */
  const reads = new Map<Server, Promise<Answer | undefined>>()
  let known: readonly Version[] = []

  async function inspect(server: Server): Promise<Answer> {
    const generations = server.checked.get(plan.name) ?? new Set<string>()
    server.checked.set(plan.name, generations)
    const send = (other?: string) => call.send(server, 'get', () => server.inspect(storedKey, other))
    // The manifest comes with the same request. A server that may have been emptied since must show it again.
    const plain = generations.size === 0 ? undefined : await send()
    const found = plain !== undefined && generations.has(plain.generation) ? plain : await send(manifestKey)
    const update = found === plain ? undefined : checkManifest(plan, found.other)
    if (generations.size === generationsMax) generations.clear()
    if (update === undefined) generations.add(found.generation)
    const record = decodeRecord(plan, found.text, known)
    known = [record, ...known.slice(0, servers.all.length)]
    return {
      server,
      text: found.text,
      generation: found.generation,
      nowMs: found.now,
      record,
      update,
      isReadOnly: !!found.isReadOnly,
    }
  }

  function read(server: Server): Promise<Answer | undefined> {
    const answer = call.ask(server, () => inspect(server))
    reads.set(server, answer)
    return answer
  }

  async function gather(needed: number, home?: string): Promise<readonly Answer[]> {
    const { all, patienceMs } = servers
    const isEnough = (some: readonly Answer[]): boolean =>
      some.length >= needed && (home === undefined || some.some(({ server }) => server.name === home))
    const isVouched = (some: readonly Answer[]): boolean => some.some(({ update }) => update?.isNew !== true)
    const first = all.find(({ name }) => name === home) ?? all.find(servers.isWell) ?? (all[0] as Server)
    const firstRead = read(first)
    if (needed === 1) {
      const [decided, results] = collect([firstRead], isEnough)
      const hasNoChoice = home !== undefined || all.length === 1
      await (hasNoChoice ? decided : call.wait(Math.max(patienceMs, 3 * first.queue.usualMs()), decided))
      if (hasNoChoice || isVouched(results())) return call.isClosed() ? [] : results()
    }
    const asked = [firstRead, ...all.filter(server => server !== first).map(read)]
    const [decided, results] = collect(asked, isEnough, all.length - needed)
    await decided
    // Servers that do not know the bucket may be new ones in a changed list. An old one would refuse that list.
    if (isEnough(results()) && !isVouched(results()))
      await call.wait(Math.min(call.deadlineMs / 4, 2000), collect(asked, isVouched)[0])
    return isEnough(results()) && !call.isClosed() ? results() : []
  }

  function write(server: Server, request: () => Promise<boolean>): Stored {
    return call.ask(server, () =>
      call.send(server, 'compareAndSet', request).catch((error: unknown) => {
        if (!call.isClosed()) server.writeFailedMs = servers.monotonicMs()
        throw error
      }),
    )
  }

  const enroll: KeyRequests['enroll'] = async ({ server, update }) =>
    update === undefined || write(server, () => server.compareAndSet(manifestKey, update.expected, update.next))

  const replace: KeyRequests['replace'] = ({ server, text, generation }, next) =>
    write(server, () => server.replace(storedKey, text, next && encodeRecord(next), generation))

  function backOff({ queue }: Server, losses: number): Promise<void> {
    const longestMs = Math.min(Math.max(1, queue.usualMs()) * 2 ** Math.min(losses, 7), call.deadlineMs / 8)
    return call.wait(Math.ceil(servers.random() * longestMs))
  }

  /** Resolves to the server's name once it has the version. */
  async function copyTo(server: Server, version: Version): Promise<string | undefined> {
    let answer = await (reads.get(server) ?? read(server))
    for (let losses = 0; answer !== undefined; losses++) {
      const next = absorb(plan, answer.record, version)
      const isStored = next === answer.record || ((await enroll(answer)) && (await replace(answer, next)))
      if (isStored !== false) return isStored && server.name
      if (losses > 0) await backOff(server, losses)
      answer = await read(server)
    }
    return undefined
  }

  return {
    gather,
    enroll,
    replace,
    backOff,
    asked: () => [...reads.keys()],
    async survey(some, ms) {
      const [decided, results] = collect(some.map(read), () => false)
      await call.wait(ms, decided)
      return results()
    },
    merged(answers) {
      let version = noVersion
      for (const { record } of answers) {
        const { isForked, ...joined } = join(plan, version, record)
        if (isForked) servers.onFork(storedKey)
        version = joined
      }
      return version
    },
    async copy(version, needed, some, home) {
      known = [version, ...known]
      const copies = some.map(async server =>
        server === home ? server.name : call.ask(server, () => copyTo(server, version)),
      )
      const [decided, results] = collect(copies, by => by.length >= needed, some.length - needed)
      await decided
      return { by: results(), done: Promise.all(copies) }
    },
  }
}
