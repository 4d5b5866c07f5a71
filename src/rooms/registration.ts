/** The entry of an open room in `due.ts`. This file has types only. */

/** An entry in the list of rooms with unfinished work (`due.ts`). */
export interface Registration {
  /** Resolves once it is saved. */
  readonly saved: Promise<void>
  /**
   * Call it when the room has closed. The entry stays if the room is behind. With `atMs`, the room is opened again at
   * that time.
   */
  readonly end: (isBehind: boolean, atMs?: number) => void
}
