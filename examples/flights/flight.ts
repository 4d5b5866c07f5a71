// The record of a flight.

export interface Flight {
  /** Milliseconds since 1970; the records' local times are read as if they were UTC. */
  readonly at: number
  /** Minutes late at the destination; negative when early. */
  readonly delay: number
  /** Miles. */
  readonly distance: number
  readonly origin: string
  readonly destination: string
}
