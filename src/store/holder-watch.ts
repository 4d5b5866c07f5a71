/**
 * Notices that the tab with a storage's lock does not save for this store: it is suspended, or not connected. A false
 * suspicion costs only a copy of the data.
 */

import { countDots, subtractContexts } from '../clocks/causal-context'
import { classes } from '../protocol/base/data-class'
import { byClass, shownOf } from '../protocol/kernel/outbox-context'
import type { Dots, WithTabs } from '../protocol/state/tab-state'
import { isTabLabel } from '../runtime/connections/link-options'
import type { NodeInstance } from '../runtime/context'
import { onDisk } from '../runtime/persistence/on-disk'
import type { Clock } from '../runtime/platform'

/** The wait counts ticks, so that a page which is busy or has slept does not miss the holder's messages. */
const tickMs = 250
/** The most ticks without any connected tab, and without progress of one. A hidden tab's timers run once a second. */
const absentMax = 3
const silentMax = 8

export interface HolderWatch {
  /** Call it after each batch of events. */
  readonly look: () => void
  /** Returns true while the holder may lack a queued call. */
  readonly awaitsCalls: () => boolean
  readonly stop: () => void
}

interface WithCalls {
  readonly calls?: { readonly unfinished: number; readonly end: number }
}

export const hasTab = ({ peers }: NodeInstance): boolean =>
  [...peers.links.all].some(({ connection }) => isTabLabel(connection.label))

/** Watches the holder for an instance that saves nothing itself. It calls `onSilent` at most once. */
export function watchHolder(clock: Clock, instance: NodeInstance, onSilent: () => void): HolderWatch {
  const { shell, peers } = instance
  /** Set while a tick is due, and for good once the watch has ended. */
  let cancel: (() => void) | undefined
  /** The holder was awake after the calls up to this position. It does not report which calls it has saved. */
  let confirmedCalls = 0

  const state = () => shell.state as typeof shell.state & Partial<WithTabs> & WithCalls
  const holder = (): string | undefined => [...(state().tabs?.siblings ?? [])].find(([, tab]) => tab.isHolder)?.[0]
  const shown = (): Dots => byClass(of => shownOf(state(), of).seen)
  const countUnsaved = (dots: Dots): number =>
    classes.reduce((sum, of) => sum + countDots(subtractContexts(dots[of], onDisk(instance, of))), 0)

  function awaitsCalls(): boolean {
    const { unfinished = 0, end = 0 } = state().calls ?? {}
    return end > Math.max(unfinished, confirmedCalls)
  }

  /** Waits until the holder has saved the present changes, and has answered a ping behind the present calls. */
  function look(): void {
    if (cancel !== undefined) return
    const awaited = shown()
    let unsaved = countUnsaved(awaited)
    if (holder() !== undefined && unsaved === 0 && !awaitsCalls()) return
    const calls = state().calls?.end ?? 0
    let pingedMs: number | undefined
    let ticks = 0

    function tick(): void {
      const name = holder()
      const link = name === undefined ? undefined : peers.links.to(name)
      if (link && pingedMs !== undefined && link.heardMs >= pingedMs) confirmedCalls = calls
      const lacksCalls = awaitsCalls() && confirmedCalls < calls
      if (link && lacksCalls && pingedMs === undefined) {
        pingedMs = clock.monotonicMs()
        link.write('ping')
      }
      const left = countUnsaved(awaited)
      ticks = left < unsaved ? 0 : ticks + 1
      unsaved = left
      if (link && left === 0 && !lacksCalls) {
        cancel = undefined
        look()
      } else if (ticks < (link || hasTab(instance) ? silentMax : absentMax)) cancel = clock.after(tickMs, tick, false)
      else onSilent()
    }
    cancel = clock.after(tickMs, tick, false)
  }

  look()
  return {
    look,
    awaitsCalls,
    stop() {
      cancel?.()
      cancel = () => {}
    },
  }
}
