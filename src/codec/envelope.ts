/**
 * The header of every message: magic byte, format version, type fingerprint and checksum.
 *
 * The checksum detects corruption, not attacks. The body is read only after the header has been validated.
 */
import { type ByteReader, readerLender } from './byte-reader'
import { isBytes } from './byte-values'
import { checksum, putUint32, uint32At } from './checksum'
import { DecodeError, type Limits, sizeMaxDefault } from './format'

/** "M" in ASCII. */
export const magic = 0x4d
/** Magic, version, 4 bytes of fingerprint, 4 bytes of checksum. */
export const headerSize = 10

/** Prepends the header to a body. `version` comes from `ByteWriter.version`. */
export function seal(
  body: Uint8Array,
  fingerprint: number,
  version = 1,
  sum: number = checksum(body, 0, body.length, fingerprint),
): Uint8Array {
  const bytes = new Uint8Array(headerSize + body.length)
  bytes[0] = magic
  bytes[1] = version
  putUint32(bytes, 2, fingerprint)
  putUint32(bytes, 6, sum)
  bytes.set(body, headerSize)
  return bytes
}

/**
 * Validates the header, reads the body and rejects trailing bytes. `readOther` may accept another type. Throws
 * `DecodeError`.
 */
export function unseal<Body>(
  bytes: Uint8Array,
  fingerprint: number,
  shape: string,
  limits: Limits,
  read: (reader: ByteReader) => Body,
  readOther?: (fingerprint: number) => typeof read | undefined,
): Body {
  checkInput(bytes, limits)
  if (bytes.length < headerSize)
    throw new DecodeError('truncated', bytes.length, `a header of ${headerSize} bytes`, `${bytes.length} bytes`)
  if (bytes[0] !== magic) throw new DecodeError('malformed', 0, `the magic byte ${magic}`, bytes[0])
  const version = bytes[1] as number
  if (version < 1 || version > 3) throw new DecodeError('version', 1, 'version 1 to 3', version)
  const storedFingerprint = uint32At(bytes, 2)
  // The checksum comes first, so that a corrupt fingerprint is not reported as another type.
  const sum = checksum(bytes, headerSize, bytes.length, storedFingerprint)
  const storedSum = uint32At(bytes, 6)
  if (storedSum !== sum) throw new DecodeError('checksum', 6, `the checksum ${sum}`, storedSum)
  const readBody = storedFingerprint === fingerprint ? read : readOther?.(storedFingerprint)
  if (readBody === undefined)
    throw new DecodeError('type', 2, `data of the type ${shape} (fingerprint ${fingerprint})`, storedFingerprint)
  return lend(bytes, headerSize, bytes.length, limits, [], reader => {
    const body = readBody(reader)
    if (+reader.takeBytes(0, 2) !== version - 1)
      throw new DecodeError('non-canonical', 1, 'the format version that matches the body', version)
    if (reader.offset() < bytes.length) reader.refuse('the end', `${bytes.length - reader.offset()} more bytes`)
    return body
  })
}

/** Returns true if a message has a valid checksum. Does not decode the body. */
export function isWhole(bytes: Uint8Array): boolean {
  if (bytes.length < headerSize || bytes[0] !== magic) return false
  return uint32At(bytes, 6) === checksum(bytes, headerSize, bytes.length, uint32At(bytes, 2))
}

const lend = /* @__PURE__ */ readerLender()

/** Throws a `DecodeError` unless the input of a decoder is bytes within the size limit. */
export function checkInput(bytes: Uint8Array, limits: Limits): void {
  if (!isBytes(bytes)) throw new DecodeError('malformed', 0, 'a Uint8Array', bytes)
  const sizeMax = limits.sizeMax ?? sizeMaxDefault
  if (bytes.length > sizeMax) throw new DecodeError('limit', 0, `at most ${sizeMax} bytes`, bytes.length)
}
