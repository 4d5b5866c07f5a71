// Records the events and periods that the timeline shows.

import type { Region } from '../regions'

/** `cut`: a link of the replica is down. `stale`: its delay figures are stale. `wait`: the user waits there. */
export type Kind = 'down' | 'cut' | 'stale' | 'wait' | 'assigned' | 'refused' | 'failed' | 'unknown' | 'back'

/** One thing that happened. */
export interface TimelineEvent {
  readonly region: Region
  readonly kind: Kind
  readonly text: string
  readonly from: number
  /** The same as `from` for a moment; undefined while it lasts. */
  readonly to: number | undefined
}

/** All that happened lately. */
export interface Chronicle {
  readonly mark: (region: Region, kind: Kind, text: string) => void
  /** Starts a period, and returns a function that ends it. Very short periods are discarded. */
  readonly begin: (region: Region, kind: Kind, text: string) => () => void
  /** In the order in which it began. */
  readonly happenings: () => readonly TimelineEvent[]
}

/** How long things are remembered, and how long a span must last to count. */
const [keptMs, spanLeastMs] = [120_000, 250]

/** An empty chronicle; `now` is a clock that only goes forward. */
export function chronicle(now: () => number): Chronicle {
  let all: readonly TimelineEvent[] = []
  function add(happening: TimelineEvent): void {
    const oldest = now() - keptMs
    all = [...all.filter(({ to }) => to === undefined || to >= oldest), happening]
  }
  return {
    mark(region, kind, text) {
      const at = now()
      add({ region, kind, text, from: at, to: at })
    },
    begin(region, kind, text) {
      const begun: TimelineEvent = { region, kind, text, from: now(), to: undefined }
      add(begun)
      return () => {
        const to = now()
        all = all.flatMap(each => (each !== begun ? each : to - begun.from < spanLeastMs ? [] : { ...begun, to }))
      }
    },
    happenings: () => all,
  }
}
