/** Addresses of servers without their secrets, for labels and messages. */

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
