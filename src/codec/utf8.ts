/** UTF-8. It uses `TextEncoder` and `TextDecoder` where they exist: Jest's jsdom and some Hermes versions lack them. */

/** Returns undefined if the class is missing, or is a polyfill that refuses the options. */
function ifSupported<Made>(make: () => Made): Made | undefined {
  try {
    return make()
  } catch {
    return undefined
  }
}

const encoder = /* @__PURE__ */ ifSupported(() => new TextEncoder())
const decoder = /* @__PURE__ */ ifSupported(() => new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }))

/** Longer text should use `encodeUtf8`, which is three times as fast as `putUtf8` but has a fixed cost per call. */
export const byHandMax = 4096

/** Encodes any text. A lone surrogate becomes U+FFFD. */
export function encodeUtf8(text: string): Uint8Array {
  if (encoder) return encoder.encode(text)
  const wellFormed = text.replace(/\p{Surrogate}/gu, '\ufffd')
  const bytes = new Uint8Array(utf8Length(wellFormed))
  putUtf8(bytes, 0, wellFormed)
  return bytes
}

/** Throws unless the bytes are well-formed UTF-8. Keeps a byte order mark. */
export function decodeUtf8(bytes: Uint8Array): string {
  if (decoder) return decoder.decode(bytes)
  // `decodeURIComponent` is the strict decoder that the language itself has.
  let text = ''
  let escaped = ''
  for (const byte of bytes) {
    // Decoding in parts bounds the memory. A part ends before the first byte of a character.
    if (escaped.length > byHandMax && (byte & 0xc0) !== 0x80) {
      text += decodeURIComponent(escaped)
      escaped = ''
    }
    escaped += byte < 0x80 && byte !== 0x25 ? String.fromCharCode(byte) : `%${byte.toString(16)}`
  }
  return text + decodeURIComponent(escaped)
}

/** Writes well-formed text into `bytes`, which must have room for it. Returns the index after it. */
export function putUtf8(bytes: Uint8Array, start: number, text: string): number {
  let at = start
  for (let i = 0; i < text.length; i++) {
    let code = text.charCodeAt(i)
    if (code < 0x80) {
      bytes[at++] = code
      continue
    }
    if ((code & 0xfc00) === 0xd800) code = 0x10000 + ((code & 0x3ff) << 10) + (text.charCodeAt(++i) & 0x3ff)
    if (code < 0x800) bytes[at++] = 0xc0 | (code >> 6)
    else {
      if (code < 0x10000) bytes[at++] = 0xe0 | (code >> 12)
      else {
        bytes[at++] = 0xf0 | (code >> 18)
        bytes[at++] = 0x80 | ((code >> 12) & 0x3f)
      }
      bytes[at++] = 0x80 | ((code >> 6) & 0x3f)
    }
    bytes[at++] = 0x80 | (code & 0x3f)
  }
  return at
}

/** The text must be well-formed. */
export function utf8Length(text: string): number {
  if (text.length > byHandMax && encoder?.encodeInto) return longLength(encoder, text)
  let size = text.length
  for (let i = 0; i < text.length; i++) {
    const unit = text.charCodeAt(i)
    // A surrogate pair is two units and four bytes; any other unit from U+0800 on is three bytes.
    if (unit >= 0x80) size += unit < 0x800 || (unit & 0xf800) === 0xd800 ? 1 : 2
  }
  return size
}

/** Measures long text in chunks, to avoid allocating its whole encoding. */
function longLength(native: TextEncoder, text: string): number {
  const part = new Uint8Array(3 * byHandMax)
  let size = 0
  for (let at = 0; at < text.length; ) {
    // Do not split a surrogate pair.
    const end = at + byHandMax - ((text.charCodeAt(at + byHandMax - 1) & 0xfc00) === 0xd800 ? 1 : 0)
    size += native.encodeInto(text.slice(at, end), part).written
    at = end
  }
  return size
}
