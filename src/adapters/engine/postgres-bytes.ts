/**
 * Names and values on their way to PostgreSQL and back.
 */

const encoder = new TextEncoder()

/** A name as bytes, since a text of PostgreSQL cannot hold every character. */
export function bytesOfName(name: string): Uint8Array {
  return encoder.encode(name)
}

/** A name in what is notified, which is text without a null. */
export function hexOfName(name: string): string {
  return hexOf(bytesOfName(name))
}

const digits: readonly string[] = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, '0'))

/** Two digits for each byte. Every call of the engine needs it, so it looks them up. */
export function hexOf(bytes: Uint8Array): string {
  let text = ''
  for (const byte of bytes) text += digits[byte]
  return text
}

/** Bytes as anybody has them: clients have classes of their own. */
export function plainBytes(value: unknown): Uint8Array {
  const { buffer, byteOffset, length } = value as Uint8Array
  return new Uint8Array(buffer, byteOffset, length)
}
