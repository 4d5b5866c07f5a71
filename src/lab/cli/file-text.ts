/**
 * Decodes UTF-8, with or without a byte order mark, and UTF-16, which PowerShell writes. Line endings become `\n`.
 * Legacy code pages are not supported, because they cannot be detected.
 */

/**
 * Decodes the bytes of a file.
 *
 * @throws Error for any other encoding. The message names the line.
 */
export function fileText(bytes: Uint8Array): string {
  const encoding = encodingOf(bytes)
  const text = new TextDecoder(encoding).decode(bytes)
  const broken = text.indexOf('\ufffd')
  if (broken >= 0 && !isValid(encoding, bytes)) {
    const line = text.slice(0, broken).split(/\r\n?|\n/).length
    throw new Error(`line ${line} is not ${encoding.toUpperCase()}. Save the file as UTF-8.`)
  }
  return text.replace(/\r\n?/g, '\n')
}

/** Without a byte order mark, a zero byte reveals UTF-16, because all our formats start with an ASCII character. */
function encodingOf([first, second]: Uint8Array): string {
  if ((first === 0xff && second === 0xfe) || (second === 0 && first !== 0)) return 'utf-16le'
  return (first === 0xfe && second === 0xff) || (first === 0 && second !== 0) ? 'utf-16be' : 'utf-8'
}

/** Distinguishes invalid bytes from a U+FFFD that is really in the file. */
function isValid(encoding: string, bytes: Uint8Array): boolean {
  try {
    new TextDecoder(encoding, { fatal: true }).decode(bytes)
    return true
  } catch {
    return false
  }
}
