/** The types that describe an `abstract-level` database, so that no storage needs the package. */

/** The part of `AbstractLevel` that the storage uses. */
export interface LevelLike {
  open(): Promise<void>
  close(): Promise<void>
  batch(operations: LevelOperation[], options: LevelEncodings & { readonly sync: boolean }): Promise<void>
  iterator(options: LevelEncodings): { all(): Promise<[string, Uint8Array][]> }
}

/** One change of a batch. */
export type LevelOperation =
  | { readonly type: 'put'; readonly key: string; readonly value: Uint8Array }
  | { readonly type: 'del'; readonly key: string }

/** The key and value encodings that the storage passes to the database. */
export interface LevelEncodings {
  readonly keyEncoding: 'utf8'
  readonly valueEncoding: 'view'
}
