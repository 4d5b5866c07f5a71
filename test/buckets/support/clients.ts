// Makes the calls of the simulation through the public API, and records them for the oracles.

import { type AnyCrdt, type OperationId, toPlain } from 'meldkit'
import type { Bucket, BucketLevel, buckets, RepairCounts } from 'meldkit/buckets'
import type { History, Report, Sight, Write } from './history'
import { deadlineMs, expireMs, fieldOf, graceMs, keys, resumeMs, type Scenario, sizesOf } from './scenario'
import type { World } from './world'

export interface Instance {
  readonly bucket: Bucket<AnyCrdt>
  readonly repair: ReturnType<typeof buckets>['repair']
  readonly isOld: boolean
}

export type Clients = ReturnType<typeof clientsOf>

export function clientsOf(create: typeof buckets, world: World, scenario: Scenario, report: Report) {
  const { chance, pick, between, count } = world
  const { subject, size, guarantee } = scenario
  const usual = sizesOf(scenario)
  const servers = world.servers.map(({ name }) => name)
  const history: History = { servers, runs: [], writes: [], sights: [], repairs: [], losses: world.losses }
  const background: Promise<void>[] = []

  function open(region = pick(servers), isOld = subject.oldType !== undefined && chance(0.5)): Instance {
    const schema = { data: fieldOf(scenario, (isOld && subject.oldType) || subject.type) }
    const times = { deadline: deadlineMs, patience: 20, grace: graceMs }
    const expire = scenario.expires ? { data: expireMs } : {}
    // The clocks of clients must not matter.
    const platform = world.platform(pick([0, 1, -1]) * between(10, 100_000))
    const db = create(schema, world.backendsOf(region), { ...platform, ...times, expire })
    if (isOld) count('instance of the older program')
    return { bucket: db.data, repair: db.repair, isOld }
  }

  const shared = servers.slice(0, 3).map(region => open(region))
  function anyInstance(): Instance {
    const isShared = chance(0.5)
    count(isShared ? 'shared instance' : 'cold instance')
    return isShared ? pick(shared) : open()
  }

  const numberOf = (level: BucketLevel): number =>
    typeof level === 'number' ? level : { one: 1, majority: (size + 1) / 2, all: size }[level]
  const sizeOf = (level: BucketLevel | undefined, otherwise: number): number =>
    level === undefined || guarantee === 'strong' ? otherwise : numberOf(level)

  /** Returns the items of a value, and checks what can be checked without the history. */
  function itemsOf(key: string, value: unknown): readonly number[] {
    if (value === undefined) return []
    const items = [...subject.items(value)]
    const details = () => ({ key, atMs: world.nowMs, value: toPlain(value) })
    if (items.some(item => history.runs[item]?.write.key !== key)) {
      report('a value has something that nobody wrote', details())
      return []
    }
    const writes = new Set(items.map(item => history.runs[item]!.write))
    if (writes.size < items.length) report('a change was applied twice', details())
    // A concurrent edit can keep a key, although it is hidden with its row.
    if (items.length === 0 && subject.rowOf === undefined) report('a key without changes has a value', details())
    if (items.length > 0 && subject.fits?.(value, items, history.runs) === false) report('a value is torn', details())
    return items
  }

  function see(sight: Omit<Sight, 'endMs'>): void {
    history.sights.push({ ...sight, endMs: world.nowMs })
  }

  function checkLevel(by: readonly string[] | undefined, needed: number): void {
    if (new Set(by).size < needed) report('too few servers answered', { by, needed })
  }

  async function read({ bucket }: Instance, key: string, level?: BucketLevel) {
    const [startMs, reads] = [world.nowMs, sizeOf(level, usual.reads)]
    const outcome = await bucket.read(key, { level })
    background.push(outcome.done)
    count(`read ${outcome.kind}`)
    if (outcome.kind === 'unknown') report('a read is unknown', outcome)
    if (outcome.kind !== 'ok') return outcome
    checkLevel(outcome.by, reads)
    const sight = { key, startMs, reads, by: outcome.by, items: itemsOf(key, outcome.value) }
    see({ ...sight, source: 'read' })
    if (outcome.value !== undefined && sight.items.length === 0) see({ ...sight, source: 'list', items: 'some' })
    return outcome
  }

  async function list({ bucket }: Instance, level?: BucketLevel): Promise<boolean> {
    const [startMs, limit] = [world.nowMs, pick([1, 10])]
    const found: string[] = []
    let cursor: string | undefined
    do {
      const page = await bucket.list({ level, limit, ...(cursor !== undefined && { cursor }) })
      if (page.kind !== 'ok') return false
      found.push(...page.value.keys)
      cursor = page.value.cursor
    } while (cursor !== undefined)
    count(`list of ${found.length} keys`)
    if (String(found) !== String(keys.filter(key => found.includes(key)))) report('a list is malformed', found)
    const reads = sizeOf(level, usual.reads)
    for (const key of keys) see({ source: 'list', key, startMs, reads, items: found.includes(key) ? 'some' : [] })
    return true
  }

  /** Makes one call for a write. Resolves to its operation if it is `unknown`. */
  async function attempt(to: Instance, write: Write, level: BucketLevel | undefined, operation?: OperationId) {
    const { key, kind, reads } = write
    const startMs = world.nowMs
    function recipe(edit: unknown, value: unknown): readonly number[] {
      const saw = itemsOf(key, value)
      see({ source: 'recipe', key, startMs, reads, items: saw })
      if (kind === 'look') return saw
      subject.add(edit, history.runs.push({ write, saw, atMs: world.nowMs, isOld: to.isOld }) - 1, value)
      return saw
    }
    const options = { level, operation }
    const outcome = await (kind === 'delete' ? to.bucket.delete(key, options) : to.bucket.change(key, recipe, options))
    background.push(outcome.done)
    count(`${operation === undefined ? '' : 'resumed '}${kind} ${outcome.kind}`)
    write.lastMs = world.nowMs
    if (outcome.kind === 'failed' && operation !== undefined) report('a resumed call is failed', outcome)
    if (outcome.kind === 'failed' && outcome.reason.startsWith('The change of')) report('a recipe threw', outcome)
    if (write.outcome === 'ok') return undefined
    write.outcome = outcome.kind
    write.endMs = world.nowMs
    if (outcome.kind !== 'ok') return outcome.kind === 'unknown' ? outcome.operation : undefined

    checkLevel(outcome.by, sizeOf(level, usual.writes))
    write.by = outcome.by ?? []
    write.after = itemsOf(key, outcome.value)
    see({ source: 'outcome', key, startMs: write.startMs, reads, items: write.after })
    if (!('result' in outcome)) {
      if (operation === undefined) report('a result is missing', write)
      return undefined
    }
    write.before = kind === 'delete' ? itemsOf(key, outcome.result) : (outcome.result as readonly number[])
    if (kind === 'delete') see({ source: 'outcome', key, startMs: write.startMs, reads, items: write.before })
    const added = write.after.filter(item => history.runs[item]!.write === write)
    const expected = kind === 'delete' ? [] : [...write.before, ...added]
    const isExact = String(expected.toSorted()) === String(write.after.toSorted())
    if (!isExact || added.length !== (kind === 'add' ? 1 : 0)) report('an outcome has the wrong value', write)
    return undefined
  }

  /** Makes a write, and mostly resumes it if it is `unknown`. Resolves to its final outcome. */
  async function write(first: Instance, kind: Write['kind'], key: string, wanted?: BucketLevel) {
    const level = wanted !== undefined && numberOf(wanted) < usual.writes ? undefined : wanted
    const reads = Math.max(usual.reads, sizeOf(level, 0))
    const times = { startMs: world.nowMs, endMs: Infinity, lastMs: Infinity }
    const id = history.writes.length
    const made: Write = { id, key, kind, reads, ...times, outcome: 'unknown', by: [], after: [] }
    history.writes.push(made)
    const operations: OperationId[] = []
    const note = (operation: OperationId | undefined) => operation !== undefined && operations.push(operation)
    async function resume(): Promise<void> {
      const [isSame, at] = [chance(0.4), Math.floor(world.random() * operations.length)]
      count(isSame ? 'resume in the same instance' : 'resume in another instance')
      if (at < operations.length - 1) count('resume with a stale operation')
      if (made.outcome === 'ok') count('resume after ok')
      note(await attempt(isSame ? first : anyInstance(), made, level, operations[at]))
    }
    note(await attempt(first, made, level))
    while (operations.length > 0 && chance(made.outcome === 'ok' ? 0.4 : 0.9)) {
      await world.sleep(between(1, 500))
      if (world.nowMs > made.startMs + resumeMs) break
      const isTwice = chance(0.2)
      if (isTwice) count('two resumes at once')
      await Promise.all([resume(), isTwice && resume()])
    }
    return made.outcome
  }

  let repairs = 0
  async function repair(instance: Instance) {
    const startMs = world.nowMs
    if (++repairs > 1) count('two repairs at once')
    let counts: RepairCounts | undefined
    const outcome = await instance.repair({ onProgress: soFar => (counts = soFar) })
    repairs--
    count(`repair ${outcome.kind}`)
    if (outcome.kind === 'ok') history.repairs.push({ startMs, endMs: world.nowMs })
    return { outcome, counts }
  }

  return { history, background, shared, open, anyInstance, read, list, write, repair }
}
