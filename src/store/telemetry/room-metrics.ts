/** Reports the status of room servers at collection time, summed over all that share an observer. */
import type { BatchObservableResult, Meter, Observable } from '@opentelemetry/api'
import type { RefusalCause, RoomsStatus, StoreObserver } from '../observer'
import { gaugeOf, totalOf } from './instruments'

export function roomMetrics(meter: Meter): NonNullable<StoreObserver['served']> {
  const ready = gaugeOf(meter, 'meldkit.rooms.ready')
  const refusals = totalOf(meter, 'meldkit.rooms.refusals')
  const sums = new Map<Observable, (status: RoomsStatus) => number>([
    [gaugeOf(meter, 'meldkit.rooms.open'), status => status.rooms],
    [gaugeOf(meter, 'meldkit.rooms.clients'), status => status.clients],
    [gaugeOf(meter, 'meldkit.rooms.unsaved'), status => status.unsavedWrites],
    [gaugeOf(meter, 'meldkit.rooms.feeds.behind'), status => status.feedsBehind],
    [gaugeOf(meter, 'meldkit.rooms.memory.usage'), status => status.memoryBytes],
    [gaugeOf(meter, 'meldkit.rooms.memory.limit'), status => status.memoryBytesMax],
    [totalOf(meter, 'meldkit.rooms.takeovers'), status => status.takeovers],
    [totalOf(meter, 'meldkit.rooms.throttled'), status => status.throttled],
  ])
  const observables = [ready, refusals, ...sums.keys()]
  const servers = new Set<() => RoomsStatus>()

  function observe(result: BatchObservableResult): void {
    const all = Array.from(servers, status => status())
    const sum = (pick: (status: RoomsStatus) => number): number => all.reduce((total, each) => total + pick(each), 0)
    result.observe(ready, Number(all.every(({ isReady }) => isReady)))
    for (const [observable, pick] of sums) result.observe(observable, sum(pick))
    for (const cause of Object.keys(all[0]?.refusals ?? {}) as RefusalCause[])
      result.observe(
        refusals,
        sum(status => status.refusals[cause]),
        { 'meldkit.refusal.cause': cause },
      )
  }

  return status => {
    if (servers.size === 0) meter.addBatchObservableCallback(observe, observables)
    servers.add(status)
    return () => {
      servers.delete(status)
      if (servers.size === 0) meter.removeBatchObservableCallback(observe, observables)
    }
  }
}
