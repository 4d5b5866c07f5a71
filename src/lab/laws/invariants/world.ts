/**
 * Runs the steps of a history on several replicas, and checks the invariant after every change of a replica.
 *
 * Worlds are immutable, so many histories can share a prefix. A step that cannot happen does nothing. So any part of a
 * history is a history too, under any choice of guarantees.
 *
 * A *world* is the state of all replicas after some steps. A *weak* field holds unsaved values that expire, such as
 * presence.
 */

import { withItem } from '../../../core/collections/arrays'
import { containsType } from '../../../runtime/plan'
import { times } from '../../check/collections'
import {
  afterWrites,
  type Breach,
  breachOf,
  type Call,
  type Copy,
  type Execution,
  execute,
  executeSeries,
  firstCopy,
  type Slot,
  type Write,
  withWrite,
} from './copies'
import { type Field, type InvariantContext, isAwaited, type Model } from './model'

/**
 * Starts an operation. With `pause`, it waits for a `resume` after that many stages of its awaited writes (those to
 * quorum and strong fields).
 */
export interface RunStep extends Call {
  readonly kind: 'run'
  readonly replica: number
  readonly pause?: number | undefined
  /** Many calls that end with this one. They run without a pause, and the rule is checked after the last one. */
  readonly series?: readonly Call[]
}

/** A step of a history. Replicas and fields are indexes. */
export type Step =
  | RunStep
  | { readonly kind: 'resume'; readonly replica: number }
  | { readonly kind: 'receive'; readonly replica: number; readonly id: number; readonly fields: readonly number[] }
  | { readonly kind: 'expire'; readonly replica: number; readonly field: number; readonly writer: string }

/** The writes of one call in one lane, which is a group of fields that change atomically. */
interface Change {
  readonly id: number
  readonly lane: Pick<Field, 'lane' | 'level'>
  readonly writes: readonly Write[]
  /** The changes that its author had not received. All other earlier changes are its causes. */
  readonly missed: readonly Change[]
  /** True if it arrives after its causes. A series does in any lane, because its state contains them. */
  readonly isOrdered: boolean
}

/** An operation that has started and has writes left. */
interface Running {
  readonly step: RunStep
  /** The copies that it has read. */
  readonly copies: readonly Copy[]
  readonly writes: readonly Write[]
  readonly lanesDone: readonly string[]
  /** A quorum write that some members have, but not yet enough. */
  readonly unacknowledged?: Change | undefined
}

/** A replica. */
interface Site {
  readonly copies: readonly Copy[]
  /** The changes that it has not received, oldest first. */
  readonly inbox: readonly Change[]
  /** The weak changes that it has received. After they expire, they can arrive again. */
  readonly weak: readonly Change[]
  readonly running?: Running | undefined
}

/** A step that had an effect, as a linked list from the latest one back. */
export interface Entry {
  readonly step: Step
  /** The fields that the step has written. */
  readonly written: readonly number[]
  /** True if the step left its operation unfinished. */
  readonly isWaiting: boolean
  readonly previous: Entry | undefined
}

/** All replicas after some steps. */
export interface World {
  readonly model: Model
  readonly names: readonly string[]
  readonly sites: readonly Site[]
  /** Many operations that all replicas received before the first entry, and the replicas at that time. */
  readonly setup: { readonly steps: readonly RunStep[]; readonly sites: readonly Site[] }
  readonly last: Entry | undefined
  /** The first violation. No step has an effect after it. */
  readonly broken?: (Breach & { readonly replica: number }) | undefined
}

/** Returns a world of `count` new replicas. */
export function worldOf(model: Model, count: number): World {
  const names = Object.freeze(times(count, i => String.fromCharCode(65 + i)))
  const sites = names.map(name => ({ copies: model.fields.map(field => firstCopy(field, name)), inbox: [], weak: [] }))
  return { model, names, sites, setup: { steps: [], sites }, last: undefined }
}

/** Runs a step and delivers it to all replicas. After a series, all steps so far become the setup. */
export function runEverywhere(world: World, step: RunStep): World {
  const next = settle(applyStep(world, { ...step, replica: step.replica % world.names.length }))
  if (step.series === undefined || next.broken !== undefined) return next
  const runs = entriesOf(next)
    .map(entry => entry.step)
    .filter(isRun)
  return { ...next, setup: { steps: [...next.setup.steps, ...runs], sites: next.sites }, last: undefined }
}

/** Returns the world after only the setup of `like`, under the guarantees of `model`. */
export function afterSetup(like: World, model: Model, count = like.names.length): World {
  const { steps } = like.setup
  // Running thousands of operations again is slow, and most states do not depend on the guarantee.
  const fits = ({ level, type }: Field, at: number): boolean =>
    level === model.fields[at]?.level ||
    (level !== 'weak' &&
      level !== 'strong' &&
      model.fields[at]?.level !== 'weak' &&
      !containsType(type, 'boundedCounter'))
  if (steps.length === 0 || count !== like.names.length || !like.model.fields.every(fits))
    return steps.reduce(runEverywhere, worldOf(model, count))
  const [first] = like.setup.sites as [Site]
  const sites = like.setup.sites.map(site => ({
    ...site,
    copies: model.fields.map(({ level }, at) => (level === 'strong' ? first : site).copies[at] as Copy),
  }))
  return { model, names: like.names, sites, setup: { steps, sites }, last: undefined }
}

export function isRun(step: Step): step is RunStep {
  return step.kind === 'run'
}

/** Returns the number of operations that the steps run. */
export function callCount(steps: readonly Step[]): number {
  return steps.reduce((sum, step) => sum + (step.kind === 'run' ? (step.series?.length ?? 1) : 0), 0)
}

/** Returns the steps that had an effect, in order. */
export function entriesOf(world: World): readonly Entry[] {
  const entries: Entry[] = []
  for (let entry = world.last; entry !== undefined; entry = entry.previous) entries.push(entry)
  return entries.reverse()
}

/** Returns the world after a step, or the same world if the step has no effect. */
export function applyStep(world: World, step: Step): World {
  if (world.broken !== undefined) return world
  switch (step.kind) {
    case 'run': {
      const idle = resume(world, step.replica)
      return idle.broken === undefined ? start(idle, step, attempt(idle, step)) : idle
    }
    case 'resume':
      return siteOf(world, step.replica).running === undefined ? world : advance(world, step, Infinity)
    case 'receive':
      return siteOf(world, step.replica)
        .inbox.filter(({ id, writes }) => id === step.id && writes.some(({ at }) => step.fields.includes(at)))
        .reduce((next, change) => receive(next, step.replica, change), world)
    case 'expire':
      return expire(world, step)
  }
}

/** Finishes the running operation of a replica, if there is one. */
export function resume(world: World, replica: number): World {
  return applyStep(world, { kind: 'resume', replica })
}

/** Returns the possible steps other than new operations, at one replica. Expiry is separate. */
export function pendingAt(world: World, replica: number): readonly Step[] {
  const { inbox, running } = siteOf(world, replica)
  const steps = inbox.map(change => receiveStep(replica, change))
  return running === undefined ? steps : [{ kind: 'resume', replica }, ...steps]
}

/**
 * Returns a step for each weak value that can expire. A value that is resent periodically never expires on its own
 * writer.
 */
export function expiries({ model, sites, names }: World): readonly Step[] {
  return model.fields.flatMap(({ level, declared }, field) => {
    if (level !== 'weak' || declared.guarantee !== 'weak') return []
    return sites.flatMap(({ copies }, replica) =>
      (copies[field] as readonly Slot[])
        .filter(({ writer, content }) => content !== undefined && !(declared.isRepeated && writer === names[replica]))
        .map(({ writer }): Step => ({ kind: 'expire', replica, field, writer })),
    )
  })
}

/** Finishes all operations, and delivers all changes in order to the given replicas. */
export function settle(world: World, replicas: readonly number[] = world.sites.map((_, i) => i)): World {
  let next = world.sites.reduce((all, _, replica) => resume(all, replica), world)
  for (const replica of replicas)
    for (const change of siteOf(next, replica).inbox) next = deliver(next, replica, change)
  return next
}

/** Runs an operation on the current copies of its replica, without applying its writes. */
export function attempt(world: World, step: RunStep, copies = siteOf(world, step.replica).copies): Execution {
  const { model } = world
  const names = namesAt(world, step.replica)
  return step.series ? executeSeries(model, copies, step.series, names) : execute(model, copies, step, names)
}

/** Returns the ids that an operation on a replica sees. */
export function namesAt({ names }: World, replica: number): Omit<InvariantContext, 'newId'> {
  return { replica: names[replica] as string, replicas: names }
}

/** Starts to apply the writes of `attempt`, on a replica without a running operation. */
export function start(world: World, step: RunStep, { writes }: Execution): World {
  if (writes.length === 0) return world
  const running = { step, copies: siteOf(world, step.replica).copies, writes, lanesDone: [] }
  const waits = step.series === undefined && world.model.fields.some(isAwaited)
  return advance(withSite(world, step.replica, { running }), step, (waits ? step.pause : undefined) ?? Infinity)
}

/** Continues an operation for some stages. Awaited writes come first, one lane at a time, and local writes last. */
function advance(world: World, step: Step, stages: number): World {
  const { replica } = step
  const written: number[] = []
  // The stages of a series are no real states: its calls would take turns between the lanes.
  const isSeries = step.kind === 'run' && step.series !== undefined
  let next = world
  for (let count = 0; count < stages && next.broken === undefined; count++) {
    const { running } = siteOf(next, replica)
    if (running === undefined) break
    const [after, writes] = stage(next, running)
    written.push(...writes.map(({ at }) => at))
    next = isSeries ? after : checked(after, next, replica)
  }
  if (isSeries) next = checked(next, world, replica)
  const { running } = siteOf(next, replica)
  return { ...next, last: { step, written, isWaiting: running !== undefined, previous: world.last } }
}

function stage(world: World, running: Running): readonly [World, readonly Write[]] {
  const { model } = world
  const { step, unacknowledged, lanesDone } = running
  const fieldOf = ({ at }: Write): Field => model.fields[at] as Field
  const isLeft = (write: Write, done: readonly string[]): boolean => !done.includes(fieldOf(write).lane)
  const proceed = (next: World, rest: Running): World => {
    const isOver = rest.unacknowledged === undefined && !rest.writes.some(write => isLeft(write, rest.lanesDone))
    return withSite(next, step.replica, { running: isOver ? undefined : rest })
  }

  // 1. A quorum write is acknowledged, so every later read includes it.
  if (unacknowledged !== undefined) {
    const sites = world.sites.map(site => withChange(model, site, unacknowledged))
    return [proceed({ ...world, sites }, { ...running, unacknowledged: undefined }), []]
  }

  // 2. Without awaited writes, all local ones apply at once. Each lane sends its own change.
  const left = running.writes.filter(write => isLeft(write, lanesDone))
  const awaited = left.map(fieldOf).find(isAwaited)
  if (awaited === undefined) {
    const lanes = new Map(left.map(fieldOf).map(field => [field.lane, field]))
    const sent = [...lanes.values()].reduce((next, lane) => send(next, running, lane)[0], world)
    return [withSite(sent, step.replica, { running: undefined }), left]
  }

  // 3. A quorum write uses the values read at the start.
  const done = [...lanesDone, awaited.lane]
  if (awaited.level === 'quorum') {
    const [sent, change] = send(world, running, awaited)
    return [proceed(sent, { ...running, lanesDone: done, unacknowledged: change }), change.writes]
  }

  // 4. A strong change runs on the latest values of its lane. All other values stay as they were read.
  const latest = siteOf(world, step.replica).copies
  const copies = running.copies.map((copy, at) => (model.fields[at]?.lane === awaited.lane ? latest[at] : copy) as Copy)
  const isCurrent = copies.every((copy, at) => copy === running.copies[at])
  const { writes } = isCurrent ? running : attempt(world, step, copies)
  const agreed = writes.filter(write => fieldOf(write).lane === awaited.lane)
  const sites = world.sites.map(site => ({ ...site, copies: afterWrites(site.copies, agreed) }))
  return [proceed({ ...world, sites }, { step, copies, writes, lanesDone: done }), agreed]
}

/** Applies an operation's writes in one lane to its replica, and puts them into the inboxes of the other replicas. */
function send(world: World, running: Running, lane: Field): readonly [World, Change] {
  const { model } = world
  const { replica, id, series } = running.step
  const writes = running.writes.filter(({ at }) => model.fields[at]?.lane === lane.lane)
  const isOrdered = lane.level === 'causal' || series !== undefined
  const change: Change = { id, lane, writes, missed: siteOf(world, replica).inbox, isOrdered }
  const sites = world.sites.map((site, i) => {
    if (i !== replica) return { ...site, inbox: [...site.inbox, change] }
    const isCurrent = writes.every(({ at }) => site.copies[at] === running.copies[at])
    const copies = isCurrent ? afterWrites(site.copies, writes) : merged(model, site.copies, change)
    return { ...site, copies }
  })
  return [{ ...world, sites }, change]
}

/** Delivers a change. If it is ordered, its missing causes arrive first. */
function receive(world: World, replica: number, change: Change): World {
  const { inbox } = siteOf(world, replica)
  const { lane } = change.lane
  const earlier = change.isOrdered ? inbox.slice(0, inbox.indexOf(change)) : []
  const causes = earlier.filter(other => other.lane.lane === lane && !change.missed.includes(other))
  return [...causes, change].reduce((next, each) => deliver(next, replica, each), world)
}

function deliver(world: World, replica: number, change: Change): World {
  if (world.broken !== undefined) return world
  const site = withChange(world.model, siteOf(world, replica), change)
  return logged(world, replica, site, receiveStep(replica, change))
}

function expire(world: World, step: Extract<Step, { kind: 'expire' }>): World {
  const { replica, field, writer } = step
  const site = siteOf(world, replica)
  const isSame = (other: Step): boolean =>
    other.kind === 'expire' && other.replica === replica && other.field === field && other.writer === writer
  if (!expiries(world).some(isSame)) return world
  const slots = site.copies[field] as readonly Slot[]
  const slot = slots.find(held => held.writer === writer) as Slot
  const copies = withItem(site.copies, field, withItem(slots, slots.indexOf(slot), { ...slot, content: undefined }))
  const { declared } = world.model.fields[field] as Field
  const isRepeated = declared.guarantee === 'weak' && declared.isRepeated
  const resent = site.weak.find(change => isRepeated && change.writes[0]?.delta === slot)
  return logged(world, replica, { ...site, copies, inbox: resent ? [...site.inbox, resent] : site.inbox }, step)
}

function withChange(model: Model, site: Site, change: Change): Site {
  if (!site.inbox.includes(change)) return site
  return {
    ...site,
    copies: merged(model, site.copies, change),
    inbox: site.inbox.filter(other => other !== change),
    weak: change.lane.level === 'weak' ? [...site.weak, change] : site.weak,
  }
}

function merged({ fields }: Model, copies: readonly Copy[], { writes }: Change): readonly Copy[] {
  return writes.reduce(
    (all, write) => withItem(all, write.at, withWrite(fields[write.at] as Field, all[write.at] as Copy, write)),
    copies,
  )
}

function logged(world: World, replica: number, site: Site, step: Step): World {
  const last = { step, written: [], isWaiting: false, previous: world.last }
  return checked({ ...world, sites: withItem(world.sites, replica, site), last }, world, replica)
}

/** Checks the invariant on each replica whose copies have changed, beginning with `first`. */
function checked(world: World, before: World, first: number): World {
  let passed: readonly Copy[] = []
  for (let i = 0; i < world.sites.length; i++) {
    const replica = (first + i) % world.sites.length
    const { copies } = siteOf(world, replica)
    // Replicas with only strong fields have the same copies, and a rule over a large state is slow.
    if (copies === siteOf(before, replica).copies || copies.every((copy, at) => copy === passed[at])) continue
    const breach = breachOf(world.model, copies)
    passed = copies
    if (breach !== undefined) return { ...world, broken: { ...breach, replica } }
  }
  return world
}

function receiveStep(replica: number, { id, writes }: Change): Step {
  return { kind: 'receive', replica, id, fields: writes.map(({ at }) => at) }
}

/** Returns a replica of a world. */
export function siteOf(world: World, replica: number): Site {
  return world.sites[replica] as Site
}

function withSite(world: World, replica: number, part: Partial<Site>): World {
  return { ...world, sites: withItem(world.sites, replica, { ...siteOf(world, replica), ...part }) }
}
