/**
 * Base64url without padding (RFC 4648, section 5), which is safe in cookies, headers and links.
 *
 * Decoding rejects stray bits in the last character, so each byte sequence has exactly one text. No built-in function
 * for this exists on all platforms.
 */

const ascii = /* @__PURE__ */ new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })
const alphabet = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_'

export function toBase64Url(bytes: Uint8Array): string {
  const text = new Uint8Array(Math.ceil((bytes.length * 4) / 3))
  let at = 0
  for (let i = 0; i < bytes.length; i += 3) {
    // Bytes past the end read as undefined, which the bit operators treat as 0.
    const bits = ((bytes[i] as number) << 16) | ((bytes[i + 1] as number) << 8) | (bytes[i + 2] as number)
    for (let shift = 18; shift >= 0 && at < text.length; shift -= 6)
      text[at++] = alphabet.charCodeAt((bits >> shift) & 63)
  }
  return ascii.decode(text)
}

/** Returns undefined if the text is not canonical base64url. */
export function fromBase64Url(text: string): Uint8Array | undefined {
  const bytes = new Uint8Array(Math.floor((text.length * 3) / 4))
  let [bits, bitCount, at] = [0, 0, 0]
  for (let i = 0; i < text.length; i++) {
    const value = alphabet.indexOf(text.charAt(i))
    if (value < 0) return undefined
    bits = ((bits << 6) | value) & 0xffff
    bitCount += 6
    if (bitCount < 8) continue
    bitCount -= 8
    bytes[at++] = bits >> bitCount
  }
  // The remaining bits must be zero, and fewer than one character.
  const isCanonical = bitCount < 6 && (bits & ((1 << bitCount) - 1)) === 0
  return isCanonical ? bytes : undefined
}
