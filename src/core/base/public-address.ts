/** Addresses of servers without their secrets, for labels and messages. */

/** A host with or without a port, then no user and password: those stand before a host. */
const beginsWithHost = /^(\[[^\]]*\]|[^/?#@:]*)(:\d*)?([/?#]|$)(?!.*:[^/]*@)/s

/**
 * Returns an address without user, password, query and fragment: `ws://ann:secret@host/path?token=x` as
 * `ws://host/path`. Also takes addresses without a scheme, and wrong ones, as with a password that should have been
 * encoded.
 */
export function publicAddress(address: string): string {
  const [, scheme = '', rest = ''] = /^([a-z][a-z\d+.-]*:\/\/)?(.*)$/is.exec(address) ?? []
  const fromHost = beginsWithHost.test(rest) ? rest : rest.replace(/^([^/?#]*@|.*@)/s, '')
  return scheme + fromHost.replace(/[?#].*$/s, '')
}
