/** Encodes names and values for PostgreSQL. */

const encoder = new TextEncoder()

/** Names are stored as `bytea`, since `text` cannot hold every character. */
export function bytesOfName(name: string): Uint8Array {
  return encoder.encode(name)
}

/** Encodes a name for a NOTIFY payload, which must be text without NUL. */
export function hexOfName(name: string): string {
  return hexOf(bytesOfName(name))
}

const digits: readonly string[] = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, '0'))

/** Uses a lookup table, because every call of the engine runs this. */
export function hexOf(bytes: Uint8Array): string {
  let text = ''
  for (const byte of bytes) text += digits[byte]
  return text
}

/** Converts a driver's byte array, such as a Buffer, to a plain Uint8Array without copying. */
export function plainBytes(value: unknown): Uint8Array {
  const { buffer, byteOffset, length } = value as Uint8Array
  return new Uint8Array(buffer, byteOffset, length)
}
