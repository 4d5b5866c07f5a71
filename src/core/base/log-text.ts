/** Makes text safe to log: escapes control characters, and removes secrets from addresses. */

/** Control characters, line and paragraph separators, and bidirectional controls. */
const controls = /[\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}]/gu

const short: Readonly<Record<string, string>> = { '\n': '\\n', '\r': '\\r', '\t': '\\t' }

/** Makes untrusted text safe for logs and terminals, with escapes such as `\n` or `\u001b`. It does not escape HTML. */
export const escapeControls = (text: string): string =>
  text.replace(controls, char => short[char] ?? `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`)

/** Matches an address that starts with a host and an optional port, instead of with credentials. */
const beginsWithHost = /^(\[[^\]]*\]|[^/?#@:]*)(:\d*)?([/?#]|$)(?!.*:[^/]*@)/s

/**
 * Removes the user, password, query and fragment, so that an address can be logged: `ws://ann:secret@host/path?token=x`
 * becomes `ws://host/path`. It also handles a missing scheme, and invalid addresses such as one with an unencoded
 * password.
 */
export function publicAddress(address: string): string {
  const [, scheme = '', rest = ''] = /^([a-z][a-z\d+.-]*:\/\/)?(.*)$/is.exec(address) ?? []
  const fromHost = beginsWithHost.test(rest) ? rest : rest.replace(/^([^/?#]*@|.*@)/s, '')
  return scheme + fromHost.replace(/[?#].*$/s, '')
}
