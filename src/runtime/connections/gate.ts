/**
 * Applies `authorize` to connections: admits peers, and notifies them when their permissions change.
 *
 * A store loads this with `store/rules.ts`, which checks the application's answers and enforces them.
 */

import { idOf, namesUser } from '../access/owner'
import type { Connection } from '../adapter'
import { isThenable } from '../context'
import { encodeGrant, everything, type Grant, grantOf, type Hello, isRefusal } from './handshake'
import type { Gate, Link } from './link'
import type { Admission } from './link-options'
import type { NodeLinks } from './links'
import { whyTooOld } from './old-clients'

/** Without `authorize`, every peer is accepted, and only `permit` restricts it. */
export function gateOf(authorize?: (connection: Connection, hello: Hello) => Admission | Promise<Admission>): Gate {
  return {
    sync: sendPermissions,
    // No closure here may use `hello`: its credentials must not stay in memory until there is an answer.
    admit(link, hello) {
      if (authorize === undefined) {
        link.accept()
        return
      }
      const failed = (error: unknown): void => {
        link.stop('not authorized', 'refused')
        link.setup.events.failed?.(error)
      }
      let answer: Admission | Promise<Admission>
      try {
        answer = authorize(link.connection, hello)
      } catch (error) {
        failed(error)
        return
      }
      if (isThenable(answer))
        Promise.resolve(answer)
          .then(answer => decide(link, answer))
          .catch(failed)
      else decide(link, answer)
    },
  }
}

function decide(link: Link, answer: Admission): void {
  if (answer === true) link.accept(everything)
  else if (typeof answer !== 'object' || answer === null)
    link.stop((typeof answer === 'string' && answer) || 'not authorized', 'refused')
  else if (isRefusal(answer)) link.stop(answer.refuse, answer.retry === false ? 'final' : 'refused')
  else link.accept(grantOf(answer))
}

const isForOtherUser = ({ theirOwner }: Link, given: Grant | undefined): boolean =>
  given !== undefined && theirOwner?.source === 'option' && theirOwner.id !== idOf(given.user)

/** Returns true if new permissions replace the user of a replica name of the form `user:device`. */
function replacesUser({ name, given }: Link, next: Grant): boolean {
  const id = idOf(given?.user)
  return id !== idOf(next.user) && name.includes(':') && namesUser(name, id)
}

function sendPermissions(link: Link): void {
  const { given, knowsPermissions } = link
  const tooOld = whyTooOld(link)
  // `permit` may have changed the user before the client's `owner` frame arrived.
  if (isForOtherUser(link, given)) link.refuseUser()
  else if (tooOld !== undefined) link.stop(tooOld, 'refused')
  else if (knowsPermissions && link.sent !== given) {
    link.sent = given
    link.write('permissions', encodeGrant(given))
  }
}

/** Changes a peer's permissions; undefined disconnects it. Returns false if the peer is not connected. */
export function permit(links: NodeLinks, peer: string, given: Grant | undefined): boolean {
  // Also those that are still in their handshake, which would otherwise open with the old permissions.
  const found = [...links.all].filter(link => link.name === peer)
  for (const link of found) {
    if (given === undefined) link.close('no longer authorized', 'refused')
    // The pending result of `authorize` may predate this change.
    else if (!link.isAccepted()) link.close('permissions have changed')
    // Work in flight must not run as the new user. The next handshake shows whether the client has any.
    else if (replacesUser(link, given)) link.close('permissions have changed')
    else {
      link.given = given
      if (link.stage === 'open') sendPermissions(link)
    }
  }
  if (given !== undefined && links.open.has(peer)) links.setup.events.permitted?.(links.peerOf(peer))
  return found.length > 0
}
