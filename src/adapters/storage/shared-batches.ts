/**
 * Group commit for the sublevels of one database. Their writes gather while a batch is in flight, and then share one
 * batch. So a thousand busy rooms need no more syncs than one.
 */

import { afterTurn, systemClock } from '../../runtime/platform'
import type { LevelLike, LevelOperation } from './level'

/** The members of a sublevel, from version 2 of `abstract-level` on. */
interface Sublevel extends LevelLike {
  readonly parent: LevelLike
  readonly status: string
  readonly hooks: { readonly prewrite: { readonly noop: boolean } }
  prefixKey(key: string, format: 'utf8', isLocal: true): string
  listenerCount(event: 'write'): number
}

type Options = Parameters<LevelLike['batch']>[1]

interface Write {
  readonly level: LevelLike
  readonly operations: LevelOperation[]
  readonly options: Options
  readonly settle: (written: Promise<void>) => void
}

interface Group {
  /** A session has one write at a time, so this has at most one for each. */
  waiting: Write[]
  /** True while a batch is in flight, or about to begin. */
  isBusy: boolean
}

/** A group ends with its database. */
const groups = /* @__PURE__ */ new WeakMap<LevelLike, Group>()

/** A batch delays the next one for at most this long, so a write that hangs stops only its own batch. */
const waitMsMax = 100

/** Returns true for an open sublevel whose writes nothing but its parent sees. Only such a one can be bypassed. */
function isPlainSublevel(level: LevelLike): level is Sublevel {
  const { parent, status, hooks } = level as Partial<Sublevel>
  if (!parent || status !== 'open' || !hooks?.prewrite.noop) return false
  return !Object.hasOwn(level, 'batch') && (level as Sublevel).listenerCount('write') === 0
}

/** Returns the database that receives the writes of a level, and the prefix that its keys have there. */
function rootOf(level: LevelLike, prefix = ''): readonly [root: LevelLike, prefix: string] {
  return isPlainSublevel(level) ? rootOf(level.parent, level.prefixKey(prefix, 'utf8', true)) : [level, prefix]
}

const writeAlone = async ({ level, operations, options }: Write): Promise<void> => level.batch(operations, options)

/** A batch is atomic, so one that fails has saved nothing. Each write then gets its own result. */
async function writeTogether(root: LevelLike, writes: readonly Write[]): Promise<void> {
  const shared: Write[] = []
  const operations: LevelOperation[] = []
  for (const write of writes) {
    const [found, prefix] = rootOf(write.level)
    // The sublevel was closed, or has got a listener, while its write waited.
    if (found !== root) write.settle(writeAlone(write))
    else {
      shared.push(write)
      for (const operation of write.operations) operations.push({ ...operation, key: prefix + operation.key })
    }
  }
  const [first, second] = shared
  if (first === undefined) return
  const written = writeAlone({ ...first, level: root, operations })
  for (const write of shared) write.settle(second ? written.catch(() => writeAlone(write)) : written)
  await written.catch(() => {})
}

function writeNext(root: LevelLike, group: Group): void {
  const writes = group.waiting.splice(0)
  group.isBusy = writes.length > 0
  if (!group.isBusy) return
  let isOver = false
  const goOn = (): void => {
    if (isOver) return
    isOver = true
    stop()
    afterTurn(() => writeNext(root, group))
  }
  const stop = systemClock.after(waitMsMax, goOn, false)
  void writeTogether(root, writes).then(goOn)
}

/** Returns a level for one session. If it is a sublevel, it shares its batches with all sublevels of its database. */
export function withSharedBatches(level: LevelLike): LevelLike {
  let joined: Group | undefined
  return {
    open: () => level.open(),
    iterator: options => level.iterator(options),
    batch(operations, options) {
      const [root] = rootOf(level)
      if (root === level) return level.batch(operations, options)
      const group = groups.get(root) ?? { waiting: [], isBusy: false }
      groups.set(root, group)
      joined = group
      // Rooms whose timers fire in the same turn share a batch too.
      if (!group.isBusy) afterTurn(() => writeNext(root, group))
      group.isBusy = true
      return new Promise(settle => group.waiting.push({ level, operations, options, settle }))
    },
    close() {
      // The final write of a page that is left must begin at once, and must not pass an earlier one.
      const own = joined?.waiting.filter(write => write.level === level) ?? []
      if (joined && own[0]) {
        joined.waiting = joined.waiting.filter(write => write.level !== level)
        const written = writeAlone({ ...own[0], operations: own.flatMap(({ operations }) => operations) })
        for (const { settle } of own) settle(written)
      }
      return level.close()
    },
  }
}
