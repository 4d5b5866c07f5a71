/** Guards a WebSocket server before authorize runs: origins, limits for new clients, and warnings. */

import type { EventEmitter } from 'node:events'
import type { IncomingMessage, Server } from 'node:http'
import type { Duplex } from 'node:stream'
import { InvariantError, show } from '../../core/base/error'
import { escapeControls } from '../../core/base/log-text'
import { isNativePromise } from '../../core/base/realms'
import { sharedListener } from '../../core/base/shared-listener'
import { logWarning } from '../../runtime/platform'

/** All stores on a server share one listener, so that Node does not warn of a leak. */
const onListening = /* @__PURE__ */ sharedListener((server: EventEmitter, notify) => {
  server.on('listening', notify)
  return () => server.off('listening', notify)
})

/** Calls `run` once the server listens. Returns an unsubscribe function. */
function whenListening(server: EventEmitter, run: () => void): () => void {
  const unsubscribe = onListening(server, () => {
    unsubscribe()
    run()
  })
  return unsubscribe
}

// Decides which web pages may connect. Browsers set `Origin` and `Host`, and a page cannot change them.
//
// Other programs can send any headers, so only `authorize` can check them.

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
        `webSocketServer: allowedOrigins must be a list such as ["https://app.example"], got ${show(origin)}. ` +
          'For other rules use isOriginAllowed.',
      )
    }),
  )
  return origin => origin === undefined || allowed.has(normalized(origin) ?? '')
}

/** One connection of a server. */
export interface Client {
  /** Without the port. */
  readonly address: string
  /** Returns true until `authorize` has accepted the client. */
  readonly isPending: () => boolean
  readonly end: (reason: string) => void
}

/** The longest handshake, including its framing. */
const handshakeBytesMax = 20 * 1024

/** Calls `exceeded` once if an unauthorized client sends more than a handshake. Partial messages count too. */
export function limitHandshake(socket: Duplex, isPending: () => boolean, exceeded: (reason: string) => void): void {
  let bytes = 0
  function count(chunk: Uint8Array): void {
    bytes += chunk.length
    if (isPending() && bytes <= handshakeBytesMax) return
    socket.off('data', count)
    if (isPending()) exceeded(`more than ${handshakeBytesMax} bytes before the handshake finished`)
  }
  socket.prependListener('data', count)
}

/**
 * Returns true if one more client fits. At the limit, it evicts the oldest unauthorized client of the address that has
 * the most of them.
 */
export function makeRoom(clients: ReadonlySet<Client>, most: number): boolean {
  if (clients.size < most) return true
  const pending = [...clients].filter(client => client.isPending())
  const counts = new Map<string, number>()
  for (const { address } of pending) counts.set(address, (counts.get(address) ?? 0) + 1)
  const crowd = Math.max(...counts.values())
  const oldest = pending.find(({ address }) => counts.get(address) === crowd)
  oldest?.end('too many connections')
  return oldest !== undefined
}

/** Checks requests before they become connections, and warns about insecure settings. No request makes it throw. */
export interface Gate {
  /** Returns true if the request's origin may connect. `onError` receives errors of the check. */
  readonly isOpen: (request: IncomingMessage, onError: (error: unknown) => void) => boolean
  /**
   * Warns if a server without `authorize` listens to other machines. Returns a function that stops waiting for that.
   */
  readonly watch: (server: EventEmitter) => () => void
}

/** @throws InvariantError `argument` if both options are set, or an origin is invalid. */
export function gate(allowedOrigins: readonly string[] | undefined, isOriginAllowed: OriginCheck | undefined): Gate {
  if (allowedOrigins !== undefined && isOriginAllowed !== undefined)
    throw new InvariantError(
      'argument',
      'webSocketServer accepts either allowedOrigins or isOriginAllowed, but not both.',
    )
  const check = allowedOrigins === undefined ? isOriginAllowed : originIn(allowedOrigins)
  /** The problems that were already reported. Created on demand, since a server may have thousands of stores. */
  let reported: ReadonlySet<string> | undefined
  /** Reports each problem once, across requests and restarts of the store. */
  function once(reason: string, report: () => void): void {
    if (reported?.has(reason)) return
    reported = new Set(reported).add(reason)
    report()
  }

  function warnOfCookies(request: IncomingMessage): void {
    const { cookie, origin = '' } = request.headers
    if (cookie === undefined || sameOrigin(request.headers.origin, request)) return
    once('cookies', () =>
      logWarning(
        `Meldkit: a page of ${escapeControls(origin.slice(0, 100))} has connected with the cookies of a user. ` +
          'If authorize decides by cookies, any site can act for your users: pass allowedOrigins: ' +
          '["https://app.example"] to webSocketServer.',
      ),
    )
  }

  return {
    isOpen(request, onError) {
      if (check === undefined) {
        warnOfCookies(request)
        return true
      }
      try {
        const answer: unknown = check(request.headers.origin, request)
        if (typeof answer === 'boolean') return answer
        // An unhandled rejection would crash the process.
        Promise.resolve(answer).catch(onError)
        const got = isNativePromise(answer) ? 'a promise' : show(answer)
        const problem = `webSocketServer: isOriginAllowed must return true or false, got ${got}.`
        const message = `${problem} The request was refused.`
        once('answer', () => onError(new InvariantError('argument', message)))
      } catch (error) {
        onError(error)
      }
      return false
    },
    watch(server) {
      const { listening, address } = server as Partial<Server>
      const warnIfPublic = (): void => {
        const at = address?.call(server)
        if (typeof at !== 'object' || at === null || /^(127\.|::1$|::ffff:127\.)/.test(at.address)) return
        once('open', () =>
          logWarning(
            `Meldkit: a server listens on ${at.address} port ${at.port} without authorize, ` +
              'so any client that reaches it can read and change all data. ' +
              'Pass authorize to open, or listen on 127.0.0.1.',
          ),
        )
      }
      if (!listening) return whenListening(server, warnIfPublic)
      warnIfPublic()
      return () => {}
    },
  }
}
