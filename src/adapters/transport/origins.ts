/**
 * Decides which web pages may connect. Browsers set `Origin` and `Host`, and a page cannot change them.
 *
 * Other programs can send any headers, so only `authorize` can check them.
 */
import type { IncomingMessage } from 'node:http'
import { InvariantError, show } from '../../core/base/error'

/** A function that checks the `Origin` header of a request. Only `true` accepts the request. */
export type OriginCheck = (origin: string | undefined, request: IncomingMessage) => boolean

/** An origin, with any scheme, such as `capacitor://localhost`. */
const originForm = /^[a-z][a-z\d+.-]*:\/\/[^\s/\\?#@*]+\/?$/i

/** Returns an origin in lower case, without a default port or a trailing dot. Returns undefined for other text. */
function normalized(origin: string): string | undefined {
  if (!originForm.test(origin) || !URL.canParse(origin)) return undefined
  const { protocol, host } = new URL(origin)
  return `${protocol}//${host.toLowerCase().replace(/\.(?=:|$)/, '')}`
}

/**
 * Accepts pages from the server's own host and port, and clients that are not browsers. Pass it as `isOriginAllowed`.
 *
 * Behind a proxy it compares with `X-Forwarded-Host`, or with `Host` if the proxy forwards that. On localhost or a
 * local network use `allowedOrigins`, because any site can point its own name at such an address.
 *
 * @example
 * ```ts
 * import { sameOrigin, webSocketServer } from 'meldkit/transport/websocket-server'
 *
 * const listener = webSocketServer({ port: 8080, isOriginAllowed: sameOrigin })
 * ```
 */
export function sameOrigin(origin: string | undefined, { headers, socket }: IncomingMessage): boolean {
  if (origin === undefined) return true
  const site = normalized(origin)
  const scheme = site?.match(/^https?:/)?.[0]
  if (scheme === undefined) return false
  const asked = firstOf(headers['x-forwarded-proto']) ?? ('encrypted' in socket ? 'https' : '')
  // An attacker can modify an http page, so it must not reach an https server.
  if (/^(https|wss)$/i.test(asked) && scheme !== 'https:') return false
  return site === normalized(`${scheme}//${firstOf(headers['x-forwarded-host']) ?? headers.host ?? ''}`)
}

/** The first of several proxies is the one that the browser has reached. */
const firstOf = (header: string | string[] | undefined): string | undefined =>
  header === undefined ? undefined : String(header).split(',', 1)[0]?.trim()

/**
 * Returns the check for a list of origins. Clients other than browsers send no origin, and pass.
 *
 * @throws InvariantError `argument` when one is no origin.
 */
export function originIn(origins: readonly string[]): OriginCheck {
  const allowed = new Set(
    (Array.isArray(origins) ? origins : [origins]).map(origin => {
      const site = typeof origin === 'string' ? normalized(origin) : undefined
      if (site !== undefined) return site
      throw new InvariantError(
        'argument',
        `webSocketServer: allowedOrigins must be a list such as ["https://app.example"], got ${show(origin)}. For other rules use isOriginAllowed.`,
      )
    }),
  )
  return origin => origin === undefined || allowed.has(normalized(origin) ?? '')
}
