/** Checks the origin of upgrade requests, and warns about insecure server settings. */
import type { EventEmitter } from 'node:events'
import type { IncomingMessage, Server } from 'node:http'
import { InvariantError, show } from '../../core/base/error'
import { escapeControls } from '../../core/base/escape'
import { logWarning } from '../../store/platform'
import { whenListening } from './listening'
import { type OriginCheck, originIn, sameOrigin } from './origins'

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
  let told: ReadonlySet<string> | undefined
  /** Reports each problem once, across requests and restarts of the store. */
  function once(reason: string, tell: () => void): void {
    if (told?.has(reason)) return
    told = new Set(told).add(reason)
    tell()
  }

  function warnOfCookies(request: IncomingMessage): void {
    const { cookie, origin = '' } = request.headers
    if (cookie === undefined || sameOrigin(request.headers.origin, request)) return
    once('cookies', () =>
      logWarning(
        `Meldkit: a page of ${escapeControls(origin.slice(0, 100))} has connected with the cookies of a user. If authorize decides by cookies, any site can act for your users: pass allowedOrigins: ["https://app.example"] to webSocketServer.`,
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
        const got = answer instanceof Promise ? 'a promise' : show(answer)
        const message = `webSocketServer: isOriginAllowed must return true or false, got ${got}. The request was refused.`
        once('answer', () => onError(new InvariantError('argument', message)))
      } catch (error) {
        onError(error)
      }
      return false
    },
    watch(server) {
      const { listening, address } = server as Partial<Server>
      const look = (): void => {
        const at = address?.call(server)
        if (typeof at !== 'object' || at === null || /^(127\.|::1$|::ffff:127\.)/.test(at.address)) return
        once('open', () =>
          logWarning(
            `Meldkit: a server listens on ${at.address} port ${at.port} without authorize, so any client that reaches it can read and change all data. Pass authorize to open, or listen on 127.0.0.1.`,
          ),
        )
      }
      if (!listening) return whenListening(server, look)
      look()
      return () => {}
    },
  }
}
