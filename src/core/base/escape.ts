/** Escapes untrusted text for logs and terminals. */

/** Control characters, line and paragraph separators, and bidirectional controls. */
const controls = /[\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}]/gu

const short: Readonly<Record<string, string>> = { '\n': '\\n', '\r': '\\r', '\t': '\\t' }

/** Makes untrusted text safe for logs and terminals, with escapes such as `\n` or `\u001b`. It does not escape HTML. */
export const escapeControls = (text: string): string =>
  text.replace(controls, char => short[char] ?? `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`)
