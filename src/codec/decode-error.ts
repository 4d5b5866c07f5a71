/** The error that every decoder throws. */
import { show } from '../core/base/error'

/**
 * The `code` of a `DecodeError`.
 *
 * - `truncated`, `malformed`, `non-canonical`: the input is not what `encode` writes.
 * - `checksum`: the input is damaged.
 * - `type`: it holds another data type.
 * - `version`: it has another format version.
 * - `limit`: it exceeds one of the `Limits`.
 * - `upgrade`: it is valid, but has a field that only a newer program knows.
 */
export type DecodeCode =
  | 'checksum'
  | 'limit'
  | 'malformed'
  | 'non-canonical'
  | 'truncated'
  | 'type'
  | 'upgrade'
  | 'version'

/**
 * Thrown when bytes or JSON cannot be decoded. Nothing was changed.
 *
 * @example
 * ```ts
 * import { DecodeError, decode, pnCounter } from 'meldkit'
 *
 * try {
 *   decode(pnCounter(), new Uint8Array([1, 2, 3]))
 * } catch (error) {
 *   error instanceof DecodeError && error.code // => 'truncated'
 * }
 * ```
 */
export class DecodeError extends Error {
  override readonly name: string = 'DecodeError'

  constructor(
    readonly code: DecodeCode,
    /** The position of the problem: a byte offset, or a path such as `$[2][0]` in JSON. */
    readonly offset: number | string,
    readonly expected: string,
    readonly got: unknown,
  ) {
    super(
      `Cannot decode at ${typeof offset === 'number' ? `byte ${offset}` : offset}: expected ${expected}, ` +
        `got ${show(got)}.`,
    )
  }
}
