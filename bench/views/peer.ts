/** The data and the jobs of the views benchmark, and what a library must offer to take part. */

export type Order = {
  readonly customer: string
  readonly cents: number
}

export type Customer = {
  readonly name: string
}

export interface Tables {
  readonly orders: ReadonlyMap<string, Order>
  readonly customers: ReadonlyMap<string, Customer>
}

export const jobs = {
  filter: 'filter',
  sort: 'sort',
  page: 'first 50 of a sort',
  group: 'sum per group, in a query',
  functions: 'sum per group, with functions',
  callback: 'sum per group, in a callback',
  max: 'maximum per group',
  join: 'join, an order changes',
  rename: 'join, a customer changes',
} as const
export type Job = keyof typeof jobs

export const pageSize = 50
export const isLarge = (order: Order): boolean => order.cents >= 500_000
export const label = (order: Order, customer?: Customer | null): string => `${customer?.name}: ${order.cents}`

/** One view over the tables. Writes to a table are not timed, because db-ivm stores no tables. */
export interface Running {
  /** Computes the first result completely. */
  start(): void
  /** Writes an order. The returned function updates the view, including every row of it that changed. */
  setOrder(key: string, before: Order, after: Order): () => void
  /** Does the same for a customer, who has the orders `orderKeys`. */
  setCustomer(key: string, before: Customer, after: Customer, orderKeys: readonly string[]): () => void
  /** Returns the current result, to be checked. Sorted results are in order. */
  result(): Iterable<readonly [string, unknown]>
}

export type Peer = (job: Job, tables: Tables) => Promise<Running>
