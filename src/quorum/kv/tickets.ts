/**
 * Tickets, with which clients take turns on a contended key. They affect only fairness, never correctness.
 *
 * Backoff alone starves a distant client: a near one changes the record between each of its reads and writes. So a
 * client that keeps losing writes a ticket to a second key, and other clients wait until it is released or expires.
 */
import type { KvBackend } from './backend'

export interface Ticket {
  readonly writer: string
  /** When the holder's oldest call began. The earliest ticket wins. */
  readonly sinceMs: number
  readonly untilMs: number
}

/** The maximum lifetime of a ticket. One that expires later comes from a wrong clock, and is ignored. */
export const holdMsMax = 3000

/** Always the same text, so that a distant client's compare-and-set succeeds whenever no ticket is held. */
const released = 'meldkit-turn-1'

const ticketText = ({ writer, sinceMs, untilMs }: Ticket): string => `${released} ${sinceMs} ${untilMs} ${writer}`

function parseTicket(text: string | undefined): Ticket | undefined {
  const [, sinceMs, untilMs, writer] = /^meldkit-turn-1 (-?\d+) (-?\d+) (.+)$/s.exec(text ?? '') ?? []
  return writer === undefined ? undefined : { writer, sinceMs: Number(sinceMs), untilMs: Number(untilMs) }
}

export const isEarlier = (a: Ticket, b: Ticket): boolean =>
  a.sinceMs < b.sinceMs || (a.sinceMs === b.sinceMs && a.writer < b.writer)

/** Returns the earliest valid ticket among the texts that the servers hold. */
export function firstTicket(texts: readonly (string | undefined)[], nowMs: number): Ticket | undefined {
  let first: Ticket | undefined
  for (const ticket of texts.map(parseTicket)) {
    if (ticket === undefined || ticket.untilMs <= nowMs || ticket.untilMs > nowMs + holdMsMax) continue
    if (first === undefined || isEarlier(ticket, first)) first = ticket
  }
  return first
}

/** Returns true for a ticket that was released or has expired. */
export const isLeftover = (text: string | undefined, nowMs: number): boolean =>
  text === released || (parseTicket(text) !== undefined && firstTicket([text], nowMs) === undefined)

/** Writes a ticket over the text that was seen. Resolves to false if another client was faster, and never rejects. */
export async function claimTurn(
  backend: KvBackend,
  key: string,
  seen: string | undefined,
  ticket: Ticket,
): Promise<boolean> {
  const isForeign = seen !== undefined && seen !== released && parseTicket(seen) === undefined
  if (isForeign) return true
  const text = ticketText(ticket)
  try {
    return (await backend.compareAndSet(key, seen, text)) || (await backend.compareAndSet(key, released, text))
  } catch {
    // The next read of the record reports what is wrong with this server.
    return true
  }
}

/** Releases a writer's ticket, if the server holds it. Never rejects. */
export async function releaseTurn(backend: KvBackend, key: string, writer: string): Promise<void> {
  try {
    const seen = await backend.get(key)
    if (parseTicket(seen)?.writer === writer) await backend.compareAndSet(key, seen, released)
  } catch {
    // A ticket that is not released expires by itself.
  }
}
