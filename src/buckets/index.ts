/**
 * Replicated keys on your own Redis or PostgreSQL servers, with a guarantee for each bucket. It needs no store, and no
 * process that keeps running.
 *
 * @packageDocumentation
 */

export { buckets } from './buckets'
export type { BucketLevel } from './core/bucket'
export type {
  Bucket,
  BucketCallOptions,
  BucketChange,
  BucketChangeOptions,
  BucketListOptions,
  BucketOutcome,
  BucketSchema,
  Buckets,
  BucketsOptions,
  RepairCounts,
  RepairOptions,
} from './types'
