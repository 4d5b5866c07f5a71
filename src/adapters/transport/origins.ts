/**
 * Decides which web pages may connect. Browsers write the site of the page into `Origin`, and no page can change that or `Host`.
 *
 * Left out: programs, which send the headers they like, or none. `authorize` decides about them.
 */
import type { IncomingMessage } from 'node:http'
import { InvariantError, show } from '../../core/base/error'

/** Decides by the `Origin` of a request, which browsers send. Only `true` lets it in. */
export type OriginCheck = (origin: string | undefined, request: IncomingMessage) => boolean

/** An origin, with any scheme, such as `capacitor://localhost`. */
const originForm = /^[a-z][a-z\d+.-]*:\/\/[^\s/\\?#@*]+\/?$/i

/** Writes an origin in one way: lower case, without its default port and a dot at the end. Returns undefined for other text. */
function normalized(origin: string): string | undefined {
  if (!originForm.test(origin) || !URL.canParse(origin)) return undefined
  const { protocol, host } = new URL(origin)
  return `${protocol}//${host.toLowerCase().replace(/\.(?=:|$)/, '')}`
}

/**
 * Lets in the pages that come from the same host and port as the server, and programs that are no browsers.
 *
 * Behind a proxy it compares with `X-Forwarded-Host`, or with `Host` if the proxy passes it on. On a server for one machine or a local
 * network use `allowedOrigins`, since any site can point a name of its own to such an address.
 *
 * @example
 * ```ts
 * import { sameOrigin, webSocketServer } from 'meldkit/transport/websocket-server'
 *
 * webSocketServer({ port: 8080, isOriginAllowed: sameOrigin }).label // => 'websocket-server :8080'
 * ```
 */
export function sameOrigin(origin: string | undefined, { headers, socket }: IncomingMessage): boolean {
  if (origin === undefined) return true
  const site = normalized(origin)
  const scheme = site?.match(/^https?:/)?.[0]
  if (scheme === undefined) return false
  const asked = firstOf(headers['x-forwarded-proto']) ?? ('encrypted' in socket ? 'https' : '')
  // Whoever can change what a page without encryption shows must not reach the encrypted one.
  if (/^(https|wss)$/i.test(asked) && scheme !== 'https:') return false
  return site === normalized(`${scheme}//${firstOf(headers['x-forwarded-host']) ?? headers.host ?? ''}`)
}

/** The first of several proxies is the one that the browser has reached. */
const firstOf = (header: string | string[] | undefined): string | undefined =>
  header === undefined ? undefined : String(header).split(',', 1)[0]?.trim()

/**
 * Makes the check for a list of origins. Programs that are no browsers send none, and pass.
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
        `webSocketServer: allowedOrigins is a list such as ["https://app.example"], got ${show(origin)}. For other rules use isOriginAllowed.`,
      )
    }),
  )
  return origin => origin === undefined || allowed.has(normalized(origin) ?? '')
}
