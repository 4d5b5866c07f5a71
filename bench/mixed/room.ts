/** The clients of one room: the first types, the next two edit rows, and the rest only read. */
import { nowMs } from '../shared/clock'
import { type Confirm, type MixedClient, rowsPerRoom } from './peer'
import { keyOf } from './rows'

const keys = Array.from({ length: rowsPerRoom }, (_, i) => keyOf(i))

/** A change that the observer has not received yet. */
interface Expected {
  readonly hasArrived: (observer: MixedClient) => boolean
  readonly onArrival: (atMs: number) => void
}

export class Room {
  readonly clients: MixedClient[] = []
  #typed = 0
  /** The last change of each author. A receipt for it covers the earlier ones. */
  readonly #last = new Map<MixedClient, Confirm>()
  /** The values that each edited row was set to. */
  readonly #written = new Map<string, number[]>()
  readonly #keystrokes = new Set<Expected>()
  readonly #edits = new Set<Expected>()

  /** Reports arrivals from now on. Only the client that connected last subscribes, which keeps the rest cheap. */
  observe(): void {
    const observer = this.clients.at(-1) as MixedClient
    const settle = (all: Set<Expected>) => () => {
      for (const expected of all) {
        if (!expected.hasArrived(observer)) continue
        all.delete(expected)
        expected.onArrival(nowMs())
      }
    }
    observer.onText(settle(this.#keystrokes))
    observer.onRows(settle(this.#edits))
  }

  /**
   * Makes a keystroke in even laps and a row edit in odd ones.
   *
   * @param number grows with each change. It selects the row, and is the new value.
   */
  change(lap: number, number: number, onArrival?: Expected['onArrival']): Confirm {
    const author = this.clients[lap % 2 === 0 ? 0 : 1 + ((lap >> 1) % 2)] as MixedClient
    let confirm: Confirm
    if (lap % 2 === 0) {
      const length = ++this.#typed
      if (onArrival) this.#keystrokes.add({ hasArrived: observer => observer.length() >= length, onArrival })
      confirm = author.type()
    } else {
      const key = keys[(number * 7919 + lap) % rowsPerRoom] as string
      const values = this.#written.get(key) ?? []
      this.#written.set(key, values)
      const at = values.push(number) - 1
      const hasArrived = (observer: MixedClient) => values.includes(observer.cents(key) as number, at)
      if (onArrival) this.#edits.add({ hasArrived, onArrival })
      confirm = author.edit(key, number)
    }
    this.#last.set(author, confirm)
    return confirm
  }

  hasRows(): boolean {
    return this.clients.every(client => client.size() === rowsPerRoom)
  }

  hasText(): boolean {
    return this.clients.every(client => client.length() === this.#typed)
  }

  /** Returns true if all clients have all keystrokes, and agree on one of the written values for each edited row. */
  hasConverged(): boolean {
    const isAgreed = ([key, values]: readonly [string, readonly number[]]): boolean => {
      const cents = this.clients[0]?.cents(key) as number
      return values.includes(cents) && this.clients.every(client => client.cents(key) === cents)
    }
    return this.hasText() && [...this.#written].every(isAgreed)
  }

  async confirmed(): Promise<void> {
    await Promise.all([...this.#last.values()].map(confirm => confirm?.()))
  }

  /** An edit that lost to a concurrent one never shows. Once the room has converged, it counts as arrived. */
  settleHidden(): void {
    for (const { onArrival } of this.#edits) onArrival(nowMs())
    this.#edits.clear()
  }
}
