/**
 * Tracks the refused connections of a store, for its status, `synced` and `onRefused` or the console.
 *
 * A refused connection keeps retrying, so each reason is logged once. A connection that merely closed, as when a server
 * restarts, is not refused. Changes that a server rejects are reported here too.
 */

import { explained } from '../../core/base/error'
import { escapeControls } from '../../core/base/log-text'
import type { Rejection } from '../access/rule-check'
import type { Connection } from '../adapter'
import { FewMap, FewSet } from '../collections'
import type { StoreOptions } from '../options'
import { type Clock, logWarning, quietly } from '../platform'
import { endings } from './earlier-releases'
import type { LinkEnd } from './link-options'

export interface RefusalsHost {
  readonly clock: Clock
  /** If the application has a listener, nothing is logged. */
  readonly options: Pick<StoreOptions, 'onRefused' | 'onRejected'>
  readonly onError: (error: unknown) => void
  /** Called when the refused connections have changed. */
  readonly changed: () => void
}

/** How long a connection that was refused after it had opened must stay open to count as accepted. */
const acceptedMs = 2000
/** How many connections and reasons are remembered. */
const countMax = 100

/** Matches the reasons for a duplicate replica name (`links.ts`). */
const isOfNames = /must not have one name|another node is called/

interface Refused {
  readonly reason: string
  readonly wasOpen: boolean
  readonly isFinal: boolean
}

/** Follows the connections of one store, across its instances. */
export class Refusals {
  /** The reasons of the connections that are refused now, by label. The same reference until it changes. */
  reasons: Readonly<Record<string, string>> = noneRefused
  readonly #refused = new FewMap<string, Refused>()
  /** The open connections. A previously refused one has the cancel function of its `acceptedMs` timer. */
  readonly #open = new FewMap<Connection, (() => void) | undefined>()
  #loggedRefusals: FewSet<string> | undefined
  #loggedRejections: FewSet<string> | undefined
  readonly #host: RefusalsHost

  constructor(host: RefusalsHost) {
    this.#host = host
  }

  opened(connection: Connection): void {
    const label = labelOf(connection)
    const accept = (): void => {
      if (this.#refused.delete(label)) this.#update()
    }
    const isOnTrial = this.#refused.get(label)?.wasOpen
    if (!isOnTrial) accept()
    this.#open.set(connection, isOnTrial ? this.#host.clock.after(acceptedMs, accept, false) : undefined)
  }

  ended(connection: Connection, { reason: given, code, wasOpen, isFault, isTheirs }: LinkEnd): void {
    const open = this.#open
    const refused = this.#refused
    const { isIncoming } = connection
    const label = labelOf(connection)
    const reason = escapeControls(given)
    open.get(connection)?.()
    open.delete(connection)
    const isRefused = code === undefined ? !endings.some(ending => ending.test(given)) : code !== 'ended'
    if (!isFault && !((isTheirs || !wasOpen) && isRefused)) return
    const isFinal = code === 'final'
    // If a client refuses this server, the client logs that.
    if (!(isIncoming && isTheirs)) this.log(label, reason, isFinal)
    if (isTheirs && wasOpen) this.report(label, reason)
    const before = refused.get(label)
    if (isIncoming || (before === undefined && refused.size >= countMax)) return
    refused.set(label, { reason, wasOpen, isFinal })
    if (before?.reason !== reason || before.isFinal !== isFinal) this.#update()
  }

  /** Calls the application's `onRefused`. */
  report(from: string, reason: string): void {
    const { options, onError } = this.#host
    if (options.onRefused) quietly(options.onRefused, onError)(escapeControls(from), escapeControls(reason))
  }

  /** Logs a refusal once, unless the application listens. */
  log(label: string, reason: string, isFinal = false): void {
    if (this.#host.options.onRefused !== undefined) return
    this.#loggedRefusals ??= new FewSet()
    logOnce(
      this.#loggedRefusals,
      reason,
      explained(
        'refused',
        `the connection "${shown(label)}" is refused: ${sentence(shown(reason))} The store will ` +
          `${isFinal ? 'not ' : ''}retry.${isOfNames.test(reason) ? ' Give each store a unique replica name.' : ''}`,
        shown(label),
        shown(reason),
        isFinal ? 'final' : 'will retry',
      ),
    )
  }

  /** Passes a rejected change to `onRejected`, or logs its reason once. */
  rejected(rejection: Rejection): void {
    const { onRejected } = this.#host.options
    const reason = escapeControls(rejection.reason)
    if (onRejected !== undefined) {
      quietly(() => onRejected?.(Object.assign(rejection, { reason })), this.#host.onError)()
      return
    }
    const by = escapeControls(rejection.by)
    const fields = escapeControls(rejection.data.join(', '))
    this.#loggedRejections ??= new FewSet()
    logOnce(
      this.#loggedRejections,
      reason,
      explained(
        'rejected',
        `"${by}" rejected a change of ${fields}: ${sentence(reason)} Pass onRejected to open() to notify the user.`,
        by,
        fields,
        reason,
      ),
    )
  }

  /** Returns the latest refusal, unless the store has an open connection that is not refused. */
  problem(): string | undefined {
    const open = this.#open
    const refused = this.#refused
    const isReached = refused.size === 0 || [...open.keys()].some(connection => !refused.has(labelOf(connection)))
    return isReached ? undefined : [...refused.values()].at(-1)?.reason
  }

  /** Returns true if no connection is accepted, and every refusal is permanent. */
  isFinal(): boolean {
    return this.problem() !== undefined && [...this.#refused.values()].every(({ isFinal }) => isFinal)
  }

  #update(): void {
    this.reasons = Object.fromEntries(Array.from(this.#refused.entries(), ([label, { reason }]) => [label, reason]))
    this.#host.changed()
  }
}

function logOnce(logged: FewSet<string>, reason: string, text: string): void {
  if (logged.has(reason) || logged.size >= countMax) return
  logged.add(reason)
  logWarning(`Meldkit: ${text}`)
}

const noneRefused: Readonly<Record<string, string>> = /* @__PURE__ */ Object.freeze({})

/** Ends a reason with exactly one period. */
export const sentence = (reason: string): string => `${reason.replace(/\.$/, '')}.`

const labelOf = ({ label }: Connection): string => escapeControls(label)

/** Reasons come from peers, which must not be able to forge log lines. */
const shown = (text: string): string => escapeControls(text.slice(0, 300))
