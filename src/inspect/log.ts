/** The log of a store: changes, calls, rejections and connections as they happen. */

import { invariant, show } from '../core/base/error'
import { quietly } from '../runtime/platform'
import { changeSources, type Source } from './changes'
import { type Context, contextOf, onBatch, onClosed } from './context'
import { isSwitchedOff } from './offline'
import { outcomesOf } from './outcomes'
import { lineOf } from './preview'
import type { InspectedStore, LogEntry, LogEvent } from './types'

/**
 * Logs who changed what: calls `listener` for each change, call, rejection and connection from now on. Returns an
 * unsubscribe function.
 *
 * Changes that arrive together are reported by their combined effect: up to 20 for each field, and a count of the rest.
 *
 * @throws InvariantError `closed` if the store is closed.
 *
 * @example
 * ```ts
 * import { eventual, lwwMap } from 'meldkit'
 * import { subscribeLog } from 'meldkit/inspect'
 * import { open } from 'meldkit/store'
 *
 * const store = await open({ prices: eventual(lwwMap<number>()) }, { replica: 'ann' })
 * const lines: string[] = []
 * subscribeLog(store, entry => lines.push(entry.text))
 * store.prices.change(prices => prices.set('tea', 3))
 * await store.close()
 * lines // => ['ann added prices.tea: 3']
 * ```
 *
 * @see docs/debugging.md
 */
export function subscribeLog(store: InspectedStore, listener: (entry: LogEntry) => void): () => void {
  const context = contextOf('subscribeLog', store)
  invariant(
    typeof listener === 'function',
    'argument',
    () => `subscribeLog: expected a function, got ${show(listener)}.`,
  )
  context.assertOpen()
  const outcomes = outcomesOf(context)
  outcomes.update()
  const deliver = quietly((event: LogEvent) => {
    if (outcomes.listeners.has(emit)) listener(entryOf(context, event))
  }, context.onError)
  // The changes and calls in the batch of a flip cannot leave, so they are listed as made offline.
  const wentOffline = flipSource(context, true)
  function emit(event: LogEvent): void {
    for (const each of [...wentOffline(), event]) deliver(each)
  }
  outcomes.listeners.add(emit)
  const sources = [wentOffline, connectionSource(context), ...changeSources(context), flipSource(context, false)]
  // A fault of the inspector goes to the console, and not to the application.
  const look = quietly(() => {
    outcomes.update()
    for (const event of sources.flatMap(source => source())) emit(event)
  })
  const ends = [onBatch(context, look), onClosed(context, unsubscribe), () => outcomes.listeners.delete(emit)]
  function unsubscribe(): void {
    for (const end of ends.splice(0)) end()
  }
  return unsubscribe
}

export const entryOf = ({ clock }: Context, event: LogEvent): LogEntry => ({
  ...event,
  timeMs: clock.wallMs(),
  text: lineOf(event.text),
})

function flipSource(context: Context, toOffline: boolean): Source {
  const text = toOffline ? 'switched offline' : 'switched online'
  let last = isSwitchedOff(context)
  return () => {
    const before = last
    last = isSwitchedOff(context)
    return last !== before && last === toOffline ? [{ kind: 'connection', text }] : []
  }
}

function connectionSource(context: Context): Source {
  function look() {
    const { peers } = context.currentNode()
    const relay = context.relay?.status()
    const names = new Set([...peers.names, ...(relay?.isConnected ? [relay.label] : [])])
    return { peers, names, refused: context.refusals.reasons }
  }
  let last = look()
  return () => {
    const before = last
    last = look()
    const { peers, names, refused } = last
    const lines: string[] = []
    if (peers !== before.peers) lines.push(`restarted as ${context.self()}`)
    for (const name of before.names)
      if (!names.has(name))
        lines.push(`disconnected from ${name} (${peers.known.get(name)?.ended?.reason ?? 'closed'})`)
    for (const name of names) if (!before.names.has(name)) lines.push(`connected to ${name}`)
    for (const [label, reason] of Object.entries(refused))
      if (before.refused[label] !== reason) lines.push(`refused by ${label} (${reason})`)
    return lines.map(text => ({ kind: 'connection', text }))
  }
}
