/**
 * Breaks down the encoded size of a version, so that tests can detect growing metadata.
 *
 * It runs the real byte writer and reads its length around each key and value, so it does not depend on the format.
 */
import { byteWriter } from '../codec/byte-writer'
import { seal } from '../codec/envelope'
import type { Writer } from '../codec/format'
import type { AnyCrdt, State } from '../types/contract'
import { allReasonsOf } from '../types/record-fields'
import { usable } from './copies'
import { writeDelta } from './encode'
import type { Delta } from './replica'

/** The encoded size of a version in bytes. `frame`, `history`, `content` and `metadata` add up to `total`. */
export interface Overhead {
  /** The length of `encode(type, version)`. */
  readonly total: number
  /** The fixed header: magic byte, format version, fingerprint and checksum. */
  readonly frame: number
  /**
   * The writers' ids, ranges of dots (write ids) and checkpoints for fork detection. This part grows with the number of
   * writers and gaps.
   */
  readonly history: number
  /** Keys, values and text, including their tags and lengths. A counter's sums count as values. */
  readonly content: number
  /** The rest of the state: dots, timestamps, removals and entry counts. */
  readonly metadata: number
  /** The number of stored writes: the winners and losers of `why`, plus writes in fields of other schema versions. */
  readonly entries: number
  /** `metadata` divided by `entries`, or `metadata` if there are no entries. */
  readonly metadataPerEntry: number
}

/**
 * Breaks down the encoded size of a version into content and metadata.
 *
 * Watch `metadataPerEntry` and `history` in a test to notice metadata that grows faster than the data. Replicas with
 * the same changes report the same numbers.
 *
 * @throws InvariantError `argument` if a custom type has no facets.
 *
 * @example
 * ```ts
 * import { change, lwwRegister, overhead, replica } from 'meldkit'
 *
 * const Title = lwwRegister('')
 * const [alice] = change(Title, replica(Title, 'alice'), title => title.set('tea'))
 * overhead(Title, alice).content // => 4
 * ```
 *
 * @remarks
 * It costs O(n log n) for n entries.
 */
export function overhead<T extends AnyCrdt>(type: T, version: Delta<T>): Overhead {
  return measure(type, type, usable(type, version))
}

/** @param form the descriptor that writes the bytes. */
function measure<T extends AnyCrdt>(type: T, form: T, version: Delta<T>): Overhead {
  const bytes = byteWriter()
  const length = (): number => bytes.offset()
  let history = 0
  let content = 0

  const counted =
    <Args extends unknown[]>(write: (...args: Args) => void) =>
    (...args: Args): void => {
      const before = length()
      write.apply(bytes, args)
      content += length() - before
    }
  const writer: Writer = Object.assign(bytes, {
    key: counted(bytes.key),
    value: counted(bytes.value),
    optional: counted(bytes.optional),
    text: counted(bytes.text),
  })
  const observed: T = {
    ...type,
    write(to: Writer, state: State<T>) {
      history = length()
      form.write(to, state)
    },
  }
  writeDelta(observed, writer, version)
  if (writer.needsForm) return measure(type, writer.needsForm(type as never) as T, version)
  const body = length()
  const { winners, losers } = allReasonsOf(type).why(version.state)
  const total = seal(bytes.done(), 0).length
  const entries = winners.length + losers.length
  const metadata = body - history - content
  return {
    total,
    frame: total - body,
    history,
    content,
    metadata,
    entries,
    metadataPerEntry: metadata / Math.max(1, entries),
  }
}
