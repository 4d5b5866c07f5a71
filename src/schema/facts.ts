/** The behavior of a strong or quorum operation while too few members are reachable. */
export type Unreachable =
  /** The operation ends when it can no longer succeed, or after a few seconds. */
  | 'fail'
  /** The operation is retried until it succeeds or its deadline passes. */
  | 'queue'

/** The description of a guarantee, as text to display. */
export interface GuaranteeFacts {
  /**
   * The style of reads. `value`: synchronous. `proven`: synchronous, with an age. `token`: a promise that waits for a
   * session token. `asked`: a promise that contacts the members.
   */
  readonly read: 'value' | 'proven' | 'token' | 'asked'
  /**
   * The style of writes. `applied`: synchronous, without confirmation. `receipt`: synchronous, with a receipt. `asked`:
   * a promise of an outcome.
   */
  readonly write: 'applied' | 'receipt' | 'asked'
  /** The supported data types. */
  readonly accepts: string
  /** The promise to readers and writers. */
  readonly promise: string
  /** The mechanism that keeps the promise. */
  readonly mechanism: string
  /** The behavior during a network partition. */
  readonly partition: string
  /** The cost of the guarantee. */
  readonly price: string
}
