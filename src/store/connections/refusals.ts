/**
 * Which connections of a store are refused, and why: for its status, for `synced`, and for the console where nobody listens.
 *
 * A refused connection is tried again and again, so each reason is logged once. A connection that only ended, as when a server
 * restarts, is not refused. Changes that a server rejects are reported in the same way.
 */

import { escapeControls } from '../../core/base/escape'
import type { Connection } from '../adapter'
import { FewMap, FewSet } from '../few'
import type { StoreOptions } from '../options'
import type { Clock } from '../platform'
import type { Rejection } from '../rule-check'
import type { LinkEnd } from './link'

/** Follows the connections of one store. */
export interface Refusals {
  readonly opened: (connection: Connection) => void
  readonly ended: (connection: Connection, end: LinkEnd) => void
  /** Tells the application, if it listens. */
  readonly tell: (from: string, reason: string) => void
  /** The same for what no connection tells of: it is logged if the application does not listen. */
  readonly refuse: (from: string, reason: string) => void
  /** The connections that are refused now, by label, with the reason. The same reference until it changes. */
  readonly now: () => Readonly<Record<string, string>>
  /** Why this store reaches nobody; undefined if a connection is open that is not refused, or none was refused. */
  readonly problem: () => string | undefined
  /** True if that is so, and each of its servers has said that retrying is useless. */
  readonly isFinal: () => boolean
}

/** What a refusal is told to. */
export interface RefusalsHost {
  readonly clock: Clock
  /** The application's listener; if there is one, nothing is logged. */
  readonly onRefused: ((from: string, reason: string) => void) | undefined
  readonly onError: (error: unknown) => void
  readonly log: (text: string) => void
  /** What is refused is another than before. */
  readonly changed: () => void
}

/** How long a connection that was refused after it had opened must stay open to count as accepted. */
const acceptedMs = 2000
/** How many connections and reasons are remembered. */
const countMax = 100

/** What earlier releases say when a connection ends and nobody was refused, and transports that pass no code. */
const endings =
  /^(closed|cut|forgotten|begins anew|restarting|a newer connection|the peer has stopped|the (connection was lost|server closes|node is closed)|the other side (has closed|has started again|is gone)|the network changed.*|no (connection|address) in time|no handshake within .*|nothing was (heard|received) for .*|more than .* wait.*|too many connections to one peer|(read|write) E[A-Z]+)$/

/** Two stores have the name of one (`links.ts`). */
const isOfNames = /must not have one name|another node is called/

/** Begins with no connection. */
export function refusals(host: RefusalsHost): Refusals {
  return new RefusedConnections(host)
}

interface Refused {
  readonly reason: string
  readonly wasOpen: boolean
  readonly isFinal: boolean
}

class RefusedConnections implements Refusals {
  private refused: FewMap<string, Refused> | undefined = undefined
  /** What ends the trial of each open connection. */
  private readonly open = new FewMap<Connection, () => void>()
  private logged: FewSet<string> | undefined = undefined
  private known: Readonly<Record<string, string>> = noneRefused

  constructor(private readonly host: RefusalsHost) {}

  opened(connection: Connection): void {
    const label = labelOf(connection)
    const isOnTrial = this.refused?.get(label)?.wasOpen === true
    if (!isOnTrial) this.accept(label)
    const endTrial = isOnTrial ? this.host.clock.after(acceptedMs, () => this.accept(label), false) : noTrial
    this.open.set(connection, endTrial)
  }

  ended(connection: Connection, { reason: given, code, wasOpen, isFault, isTheirs }: LinkEnd): void {
    const { isIncoming = false } = connection
    const label = labelOf(connection)
    const reason = escapeControls(given)
    this.open.get(connection)?.()
    this.open.delete(connection)
    const isRefused = code === undefined ? !endings.test(given) : code !== 'ended'
    const isRefusal = isFault || ((isTheirs || !wasOpen) && isRefused)
    if (!isRefusal) return
    // A client that gives up on a server has a log of its own.
    const isFinal = code === 'final'
    if (!(isIncoming && isTheirs)) this.logOnce(label, reason, isFinal)
    if (isTheirs && wasOpen) this.tell(label, reason)
    if (isIncoming) return
    this.refused ??= new FewMap()
    if (this.refused.size >= countMax && !this.refused.has(label)) return
    const before = this.refused.get(label)
    this.refused.set(label, { reason, wasOpen, isFinal })
    if (before?.reason !== reason || before.isFinal !== isFinal) this.follow(this.refused)
  }

  tell(from: string, reason: string): void {
    const { onRefused, onError } = this.host
    try {
      onRefused?.(escapeControls(from), escapeControls(reason))
    } catch (error) {
      onError(error)
    }
  }

  refuse(from: string, reason: string): void {
    this.logOnce(from, reason)
    this.tell(from, reason)
  }

  now(): Readonly<Record<string, string>> {
    return this.known
  }

  problem(): string | undefined {
    const { refused } = this
    if (refused === undefined) return undefined
    const isReached = [...this.open.keys()].some(connection => !refused.has(labelOf(connection)))
    return isReached ? undefined : [...refused.values()].at(-1)?.reason
  }

  isFinal(): boolean {
    return this.problem() !== undefined && [...(this.refused?.values() ?? [])].every(({ isFinal }) => isFinal)
  }

  private follow(refused: FewMap<string, Refused>): void {
    this.known = Object.fromEntries(Array.from(refused.entries(), ([label, { reason }]) => [label, reason]))
    this.host.changed()
  }

  private accept(label: string): void {
    if (this.refused?.delete(label) === true) this.follow(this.refused)
  }

  private logOnce(label: string, reason: string, isFinal = false): void {
    this.logged ??= new FewSet()
    if (this.host.onRefused !== undefined || this.logged.has(reason) || this.logged.size >= countMax) return
    this.logged.add(reason)
    const advice = isOfNames.test(reason) ? ' Give each store a unique replica name.' : ''
    this.host.log(
      `Meldkit: the connection "${shown(label)}" is refused: ${sentence(shown(reason))} The store will ${isFinal ? 'not ' : ''}retry.${advice}`,
    )
  }
}

const noneRefused: Readonly<Record<string, string>> = /* @__PURE__ */ Object.freeze({})
const noTrial = (): void => {}

/** A reason, as the end of a sentence: some are sentences already. */
export const sentence = (reason: string): string => `${reason.replace(/\.$/, '')}.`

const labelOf = ({ label }: Connection): string => escapeControls(label)

/** Reasons come from others: they must not forge lines of a log. */
const shown = (text: string): string => escapeControls(text.slice(0, 300))

/** How many reasons are remembered. */
const reasonsMax = 100

/** Returns what is called with each rejection. Each reason is logged once. */
export function rejections(
  { onRejected }: Pick<StoreOptions, 'onRejected'>,
  onError: (error: unknown) => void,
  log: (text: string) => void,
): (rejection: Rejection) => void {
  const logged = new FewSet<string>()
  return rejection => {
    const { by: peer, data, reason: given } = rejection
    const reason = escapeControls(given)
    if (onRejected !== undefined) {
      try {
        onRejected(Object.assign(rejection, { reason }))
      } catch (error) {
        onError(error)
      }
    } else if (!logged.has(reason) && logged.size < reasonsMax) {
      logged.add(reason)
      log(
        `Meldkit: "${escapeControls(peer)}" rejected a change of ${data.map(escapeControls).join(', ')}: ${sentence(reason)} Pass onRejected to open() to notify the user.`,
      )
    }
  }
}
