/** Watches the ends of streams. One statement compares them all, whenever the engine's followers poll. */

import type { RelayEnd, RelayInspector } from '../../runtime/engine-adapter'
import { compareEnds } from './postgres-appends'
import type { Executor } from './postgres-session'
import type { Wake } from './postgres-wake'
import { poller } from './requests'

interface Watch {
  readonly end: RelayEnd
  readonly listener: (isSame: boolean) => void
}

/** The timeout of one comparison. */
const answerMs = 5000
/** Notifications name their stream in hex, so none has this name. A write thus causes no comparison. */
const subscriptionName = 'ends'

export function endWatcher({ read }: Executor, { on }: Wake): NonNullable<RelayInspector['watchEnd']> {
  const watches = new Set<Watch>()
  let unsubscribe = (): void => {}

  async function compareAll(): Promise<void> {
    const asked = [...watches]
    if (asked.length === 0) return
    const ends = asked.map(({ end }) => end)
    const compared = await read(({ query }) => compareEnds(query, ends), { deadlineMs: answerMs })
    if (compared.kind !== 'ok') return
    for (const [at, watch] of asked.entries()) if (watches.has(watch)) watch.listener(compared.value[at] === true)
  }
  const { wake } = poller(compareAll, () => {})

  return async (end, listener) => {
    const watch: Watch = { end, listener }
    if (watches.size === 0) unsubscribe = on(subscriptionName, wake)
    watches.add(watch)
    return () => {
      if (watches.delete(watch) && watches.size === 0) unsubscribe()
    }
  }
}
