/** Checks the four session guarantees from the versions of keys. Reports only definite violations. */

import { getOrAdd } from '../../core/base/objects'
import { times, unique } from './collections'
import { byCall, type History, isOk, isRead, isWrite, type Operation, operationText } from './history'
import { sameValue } from './model'
import { checkGuarantees, type SessionGuarantee, sessionGuarantees } from './sessions'
import { smallestPart } from './shrink-history'
import { refuseIncomplete, wellFormed } from './validation'
import { anomaly, satisfied, type Verdict, violation } from './verdict'

/** The minimum version of a key that must be visible. `by` and `earlier` link the operations that imply it. */
interface Floor {
  readonly version: Version
  readonly by: Operation
  readonly earlier: Floor | undefined
}

type Version = NonNullable<Operation['version']>
type Floors = Map<string, Floor>

// Terry, Demers, Petersen, Spreitzer, Theimer, Welch, "Session Guarantees for Weakly Consistent Replicated Data", PDIS
// 1994. The relevant writes of a read are the version that it returned and all that must be visible with it. O(n · k)
// for k keys, repeated for each round in which a read returns a write that was called later. A read must see the value
// that it returned. `read your writes` adds the session's earlier writes, and `monotonic reads` its earlier results.
// With each write, `monotonic writes` adds that session's earlier writes, and `writes follow reads` its earlier reads.
// Operations other than `read` and `write`, failed ones, unanswered reads and writes without a version are ignored.
/**
 * Checks session guarantees of registers from the `version` of each write and read. Each process is a session.
 *
 * The store must return the newest version that it has; a read without a version counts as oldest. A violation names
 * the smallest set of guarantees that cannot all hold.
 *
 * Versions miss a lost write whose key is not read again or that a newer write hides. With a single key, they also miss
 * most violations of `monotonic writes` and `writes follow reads`. {@link checkSessions} detects these.
 *
 * @param guarantees The guarantees to check. Default: all four.
 * @throws InvariantError `argument` if the history is malformed or lacks versions, or a guarantee is unknown.
 *
 * @example
 * ```ts
 * import { checkSessionVersions, type Operation } from 'meldkit/check'
 *
 * const alice = { process: 'alice', key: 'x', outcome: 'ok' } as const
 * const history: Operation[] = [
 *   { ...alice, name: 'write', input: 1, version: [4, 'n1'], call: 0, return: 1 },
 *   { ...alice, name: 'read', output: 0, version: [3, 'n2'], call: 2, return: 3 },
 * ]
 * const verdict = checkSessionVersions(history)
 * verdict.kind === 'violation' && verdict.anomaly // => 'read your writes'
 * ```
 *
 * @see docs/check.md
 */
export function checkSessionVersions(
  history: History,
  guarantees: readonly SessionGuarantee[] = sessionGuarantees,
): Verdict {
  checkGuarantees(guarantees)
  const relevant = wellFormed(history).filter(isRelevant)
  requireVersions(history)
  const steps = relevant.length
  if (!brokenBy(relevant, guarantees)) return satisfied(history, guarantees.join(', '), steps)
  const least = subsetsOf(guarantees).find(some => brokenBy(relevant, some)) as readonly SessionGuarantee[]
  const whole = byCall(chainOf(brokenBy(relevant, least) as Broken))
  const operations = smallestPart(whole, part => brokenBy(part, least) !== undefined)
  const guarantee = least.join(', ')
  return violation(guarantee, steps, anomaly(guarantee, operations, textOf(brokenBy(operations, least) as Broken)))
}

/** Throws if all reads or all writes would be ignored, because they have other names or no versions. */
function requireVersions(history: History): void {
  const done = history.filter(isOk)
  const other = done.find(operation => !isRead(operation) && !isWrite(operation))
  if (other && !(history.some(isRead) && history.some(isWrite)))
    refuseIncomplete(other, 'is neither a read nor a write', 'Name the operations "read" and "write"')
  const versioned = history.filter(({ version }) => version !== undefined)
  const write = done.find(isWrite)
  if (write && !versioned.some(isWrite)) refuseNoVersion(write)
  // Reads of a key without any version must all return its initial value.
  const firsts = new Map<string, Operation>()
  const versionedKeys = new Set(versioned.map(({ key }) => key))
  for (const read of done) {
    if (!isRead(read) || versionedKeys.has(read.key)) continue
    const first = getOrAdd(firsts, read.key, () => read)
    if (!sameValue(first.output ?? null, read.output ?? null)) refuseNoVersion(read)
  }
}

function refuseNoVersion(operation: Operation): never {
  refuseIncomplete(operation, 'has no version', 'Record "version" as [counter, writer] for each write and read')
}

/** An operation whose version is below the minimum that it had to see. */
interface Broken {
  readonly at: Operation
  readonly floor: Floor
}

function isRelevant({ name, outcome, version }: Operation): boolean {
  if (name === 'read') return outcome === 'ok'
  return name === 'write' && outcome !== 'failed' && version !== undefined
}

/** Returns all subsets, smallest first. */
function subsetsOf(guarantees: readonly SessionGuarantee[]): readonly (readonly SessionGuarantee[])[] {
  const all = unique(guarantees)
  const subsets = times(1 << all.length, bits => all.filter((_, at) => bits & (1 << at)))
  return subsets.sort((a, b) => a.length - b.length)
}

/** Finds the first operation that violates the combination of `guarantees`. The history must be sorted by call time. */
function brokenBy(relevant: History, guarantees: readonly SessionGuarantee[]): Broken | undefined {
  const written = new Map<string, Floors>()
  for (const write of relevant.filter(isWrite)) written.set(versionName(write), ownFloor(write))
  let broken: Broken | undefined
  // Iterate to a fixed point, because a read may return a write that was called later.
  for (let grown = true; grown; ) {
    grown = false
    broken = undefined
    const sessions = new Map<string, { readonly reads: Floors; readonly writes: Floors }>()
    for (const at of relevant) {
      const session = getOrAdd(sessions, at.process, () => ({ reads: new Map(), writes: new Map() }))
      const isRead = at.name === 'read'
      const own = comesWith(at, written)
      if (!isRead) grown = raiseAll(own, session.writes, at) || grown
      const floor = newest(own.get(at.key), isRead ? session.reads.get(at.key) : undefined)
      if (floor !== undefined && isNewer(floor.version, at.version)) broken ??= { at, floor }
      if (guarantees.includes(isRead ? 'monotonic reads' : 'read your writes')) raiseAll(session.reads, own, at)
      if (guarantees.includes(isRead ? 'writes follow reads' : 'monotonic writes')) raiseAll(session.writes, own, at)
    }
  }
  return broken
}

/** Returns the versions that must be visible with that of `at`. An unrecorded write implies only itself. */
function comesWith(at: Operation, written: ReadonlyMap<string, Floors>): Floors {
  return at.version === undefined ? new Map() : (written.get(versionName(at)) ?? ownFloor(at))
}

function ownFloor(by: Operation): Floors {
  return new Map([[by.key, { version: by.version as Version, by, earlier: undefined }]])
}

function versionName({ key, version }: Operation): string {
  return JSON.stringify([key, version])
}

function isNewer([counter, writer]: Version, than: Version | undefined): boolean {
  return than === undefined || counter > than[0] || (counter === than[0] && writer > than[1])
}

function newest(a: Floor | undefined, b: Floor | undefined): Floor | undefined {
  return a === undefined || (b !== undefined && isNewer(b.version, a.version)) ? b : a
}

function raiseAll(floors: Floors, others: Floors, by: Operation): boolean {
  let grown = false
  for (const [key, earlier] of others) {
    const { version } = earlier
    const floor = floors.get(key)
    if (floor !== undefined && !isNewer(version, floor.version)) continue
    floors.set(key, { version, by, earlier })
    grown = true
  }
  return grown
}

/** Returns the operations that lead to a violation, from cause to effect. */
function chainOf({ at, floor }: Broken): History {
  const chain = [at]
  for (let link: Floor | undefined = floor; link; link = link.earlier) chain.unshift(link.by)
  return unique(chain)
}

function textOf({ at, floor }: Broken): string {
  const chain = chainOf({ at, floor }).map(operationText).join(', then ')
  const has = at.version === undefined ? 'nothing' : versionText(at.version)
  const verb = at.name === 'read' ? 'returned' : 'wrote'
  return `${operationText(at)} ${verb} ${has} where ${versionText(floor.version)} or newer had to be visible: ${chain}.`
}

function versionText([counter, writer]: Version): string {
  return `version ${counter}@${writer}`
}
