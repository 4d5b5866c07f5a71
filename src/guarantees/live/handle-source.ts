/**
 * Members or an engine send a notice when the data may have changed. Silence proves nothing, so a quiet source is
 * pinged. If it does not answer, the value becomes stale within ten seconds.
 */

import { votersOf } from '../../node/members'
import type { StoreContext } from '../../store/context'
import type { Field } from '../../store/plan'
import { repeating } from '../../store/timers'
import { answerWaitMs } from '../membership/round-trips'
import type { EngineStrong } from '../strong/engine'
import { isWatching, type LiveRequest, type WithLive } from './part'

/** A source of notices. The store notifies its subscribers after each one. */
export interface Source {
  /** Changes with each notice. */
  readonly mark: () => string
  /** Why changes would go unnoticed now; undefined if they would not. */
  readonly problem: () => string | undefined
  /** How long a read may take. */
  readonly readMs: () => number
  readonly stop: () => void
}

/**
 * How long a source may be quiet before it is asked, and how long its answer may take unless it is known to be slow.
 */
const answerMs = 4000
const checkMs = answerMs / 2

export function sourceOf(context: StoreContext, field: Field): Source {
  const { strong } = context
  return strong && field.datum.guarantee === 'strong'
    ? engineSource(context, strong as EngineStrong, field)
    : memberSource(context, field)
}

function memberSource(context: StoreContext, { key, name: field }: Field): Source {
  const voters = () => votersOf(context.state().members)
  let silent: readonly string[] = []
  const waitMs = (leastMs: number) => answerWaitMs(context.state(), voters(), 0, leastMs)
  context.take<LiveRequest>({ kind: 'watch', key, field })
  const stopChecks = repeating(context.clock, checkMs, () => {
    const { links } = context.currentNode().peers
    const nowMs = context.clock.monotonicMs()
    const quietFor = (ms: number): readonly string[] =>
      voters().filter(name => nowMs - (links.to(name)?.heardMs ?? nowMs) >= ms)
    for (const name of quietFor(answerMs)) links.to(name)?.write('ping')
    const before = silent
    silent = quietFor(answerMs + checkMs + waitMs(checkMs))
    if (silent.join() !== before.join()) context.watchers.tell()
  })
  return {
    mark() {
      const { life, live } = context.state<WithLive>()
      return `${life} ${live.get(key)?.notices} ${silent.join()}`
    },
    problem: () =>
      isWatching(context.state<WithLive>(), key) ? undefined : 'No server that reports changes is connected.',
    readMs: () => 4 * waitMs(answerMs / 4),
    stop() {
      stopChecks()
      if (!context.isClosed) context.take<LiveRequest>({ kind: 'unwatch', key, field })
    },
  }
}

function engineSource({ clock, watchers }: StoreContext, strong: EngineStrong, { key }: Field): Source {
  const keys = [strong.nameOf(key)]
  let revision: string | undefined
  let problem: string | undefined = `The engine ${strong.engine.label} has not answered yet.`
  let answeredMs = -Infinity
  let isAsking = false

  function onAnswer(now: string | undefined, reason?: string): void {
    ;[revision, problem, answeredMs] = [now, reason, clock.monotonicMs()]
    watchers.tell()
  }

  async function check(): Promise<void> {
    if (isAsking || (problem === undefined && clock.monotonicMs() - answeredMs < answerMs)) return
    isAsking = true
    const outcome = await strong.timing.call(deadline => strong.engine.read(keys, deadline))
    isAsking = false
    if (outcome.kind === 'ok') onAnswer(outcome.value[0]?.revision)
    else onAnswer(undefined, outcome.reason)
  }

  const watching = strong.engine.watch(keys, entry => onAnswer(entry.revision))
  void watching.then(check)
  const stopChecks = repeating(clock, checkMs, () => void check())
  return {
    // The engine may report an update of this store later than it answers it.
    mark: () => `${strong.updates(key)} ${revision}`,
    problem: () => problem,
    readMs: () => Math.max(answerMs, strong.timing.answerMs()),
    stop() {
      stopChecks()
      void watching.then(unwatch => unwatch())
    },
  }
}
