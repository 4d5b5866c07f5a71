// A dispatcher who moves between replicas with a session token. He waits at a replica until it has all that he has
// seen, so nothing disappears from his screen.

import { joinTokens, type SessionToken } from 'meldkit'
import { type Region, regions } from '../regions'
import type { Flights } from '../schema'
import type { Chronicle } from './chronicle'

/** Where he is, and what he sees. */
export interface DispatcherState {
  readonly region: Region
  /** Since when he waits there for what he has seen; undefined when all of it is there. */
  readonly waitsSinceMs: number | undefined
  /** The flights that he watches, as he saw them last. */
  readonly watched: ReadonlySet<string>
}

/** The dispatcher. */
export interface Dispatcher {
  readonly state: () => DispatcherState
  /** Sends him to a replica; he stays there for a while, and then moves on by himself. */
  readonly send: (to: Region) => void
  /** Does what is due: watches the flight that he is offered, and moves on. */
  readonly tick: (offer: string | undefined) => void
}

/** How long he stays, how often he takes a flight on, and how many he watches. */
const [stayMs, takeMs, watchedMax] = [9000, 2500, 5]
/** After this he gives up, and goes back to where he came from. */
const patienceMs = 12_000

/** He begins in the west. */
export function dispatcher(
  store: (region: Region) => Flights | undefined,
  { begin, mark }: Pick<Chronicle, 'begin' | 'mark'>,
  now: () => number,
): Dispatcher {
  let token: SessionToken | undefined
  let state: DispatcherState = { region: 'west', waitsSinceMs: undefined, watched: new Set() }
  let [visit, moveAt, takeAt] = [0, now() + stayMs, now() + takeMs]
  /** The store that has caught up with his token. After a crash the replica has a new one, which may be behind. */
  let host: Flights | undefined
  /** The last replica that had caught up with his token. */
  let home: Region = state.region
  /** His pending write. He does not move on before his token includes it. */
  let taking: Promise<void> | undefined
  /** In the order in which he began to watch them. */
  let list: readonly string[] = []

  function learn(seen: SessionToken): void {
    token = token === undefined ? seen : joinTokens(token, seen)
  }
  async function go(to: Region): Promise<void> {
    const at = store(to)
    if (at === undefined) return
    const [own, from] = [++visit, home]
    moveAt = now() + patienceMs + stayMs
    state = { ...state, region: to, waitsSinceMs: now() }
    const end = begin(to, 'wait', `the user waits for flights seen in ${from}`)
    await taking
    const seen = await at.watched.read({ ...(token && { token }), deadline: patienceMs })
    end()
    // He was sent elsewhere meanwhile.
    if (own !== visit) return
    if (seen.kind === 'ok') {
      learn(seen.value.token)
      host = at
      home = to
      state = { region: to, waitsSinceMs: undefined, watched: seen.value.value }
      moveAt = now() + stayMs
    } else {
      mark(to, 'back', `the user stops waiting and returns to ${from}`)
      void go(store(from) === undefined ? to : from)
    }
  }

  /** Watches a flight, and no longer the one that he has watched longest. */
  async function take(flight: string): Promise<void> {
    const at = store(state.region)
    if (at === undefined || list.includes(flight)) return
    const own = visit
    list = [...list, flight]
    const receipt = at.watched.change(
      edit => {
        edit.add(flight)
        for (const old of list.slice(0, -watchedMax)) edit.remove(old)
      },
      { ...(token && { token }) },
    )
    list = list.slice(-watchedMax)
    // If a crash lost the write, no replica could ever catch up with its token.
    if ((await receipt.reached('saved')).kind !== 'ok') return
    learn(receipt.token)
    if (own === visit) state = { ...state, watched: new Set(list) }
  }

  return {
    state: () => state,
    send: to => void go(to),
    tick(offer) {
      const { region, waitsSinceMs } = state
      if (waitsSinceMs === undefined && host !== undefined && store(region) !== undefined && store(region) !== host)
        void go(region)
      else if (now() >= moveAt) void go(nextAfter(region, each => store(each) !== undefined))
      else if (waitsSinceMs === undefined && offer !== undefined && now() >= takeAt) {
        takeAt = now() + takeMs
        taking = take(offer)
      }
    },
  }
}

/** Returns the next running replica, or the same one. */
function nextAfter(region: Region, isRunning: (region: Region) => boolean): Region {
  const at = regions.indexOf(region)
  return [...regions.slice(at + 1), ...regions.slice(0, at)].find(isRunning) ?? region
}
