/**
 * Makes text of others safe for logs and terminals, where some characters are commands. Left out: HTML, see
 * `lab/check/html.ts`.
 */

/** Control characters, line and paragraph separators, and what changes the direction of writing. */
const controls = /[\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}]/gu

const short: Readonly<Record<string, string>> = { '\n': '\\n', '\r': '\\r', '\t': '\\t' }

/** Returns `text` with each control character as a visible escape, such as `\n` or `\u001b`. All else stays. */
export const escapeControls = (text: string): string =>
  text.replace(controls, char => short[char] ?? `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`)
