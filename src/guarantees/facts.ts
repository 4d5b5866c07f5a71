/** What happens to a question to others while too few of them can be reached. */
export type Unreachable =
  /** It ends when nothing can come of it any more, or after a while. */
  | 'fail'
  /** It is asked again until it is answered or its own deadline passes. */
  | 'queue'

/** What is said of a guarantee. Texts are for people. */
export interface GuaranteeFacts {
  /**
   * How its data are read: `value`, at once; `proven`, at once, with how old it may be; `token`, by a promise, after what a token
   * has seen; `asked`, by a promise, of others.
   */
  readonly read: 'value' | 'proven' | 'token' | 'asked'
  /**
   * How they are written: `applied`, at once, and nobody says who got it; `receipt`, at once, with a receipt; `asked`, by a promise
   * of an outcome.
   */
  readonly write: 'applied' | 'receipt' | 'asked'
  /** Which data types it takes. */
  readonly accepts: string
  /** What whoever reads and writes can rely on. */
  readonly promise: string
  /** How that is done. */
  readonly mechanism: string
  /** What happens while a part of the others is out of reach. */
  readonly partition: string
  /** What the user gives up for it. */
  readonly price: string
}
