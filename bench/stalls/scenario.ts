/** The contract of a scenario. Its server has a process to itself, so only the server's own work blocks it. */

/** One side of a scenario, prepared and ready to start. */
export interface Side {
  /** Does the measured work. The measurement ends when both sides are done. */
  readonly run?: () => Promise<void>
}

export interface Served extends Side {
  readonly port: number
  /** Returns the number of rule calls so far. */
  readonly ruleCalls?: () => number
}

export interface Scenario {
  /** Selects it on the command line. */
  readonly name: string
  readonly title: (size: string) => string
  /** Its paragraph on the page. */
  readonly about: string
  /** It also runs at ten times this size. */
  readonly size: number
  /** Starts and fills a server, in a process that ends after the measurement. */
  readonly serve: (size: number) => Promise<Served>
  /** Prepares the clients, in another such process. `url` has no room name yet. */
  readonly connect?: (url: string, size: number) => Promise<Side>
}
