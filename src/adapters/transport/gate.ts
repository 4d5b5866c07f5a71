/**
 * Decides about a request before it becomes a connection, and warns operators of a server that is more open than they
 * may think.
 *
 * Nothing that a request contains makes this throw. Left out: who may connect, which `authorize` decides.
 */
import type { EventEmitter } from 'node:events'
import type { IncomingMessage, Server } from 'node:http'
import { InvariantError, show } from '../../core/base/error'
import { escapeControls } from '../../core/base/escape'
import { logWarning } from '../../store/platform'
import { whenListening } from './listening'
import { type OriginCheck, originIn, sameOrigin } from './origins'

/** What is asked about each request. */
export interface Gate {
  /** Whether the page that sends it may connect. `onError` receives what the check throws. */
  readonly isOpen: (request: IncomingMessage, onError: (error: unknown) => void) => boolean
  /**
   * Warns if a server without `authorize` listens to other machines. Returns a function that stops waiting for that.
   */
  readonly watch: (server: EventEmitter) => () => void
}

/** @throws InvariantError `argument` when there are two checks, or one of the origins is none. */
export function gate(allowedOrigins: readonly string[] | undefined, isOriginAllowed: OriginCheck | undefined): Gate {
  if (allowedOrigins !== undefined && isOriginAllowed !== undefined)
    throw new InvariantError(
      'argument',
      'webSocketServer accepts either allowedOrigins or isOriginAllowed, but not both.',
    )
  const check = allowedOrigins === undefined ? isOriginAllowed : originIn(allowedOrigins)
  /** What was logged already; undefined if nothing was. */
  let told: ReadonlySet<string> | undefined
  /** A server has many requests, and starts again with its store. */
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
        // A promise that nobody waits for would end the process when it rejects.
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
