import { classes } from '../base/data-class'
import { sameFields } from '../base/field-set'
import { byClass, contactOf, isAuthority, isFollower, post, setOutbox, upstreamOf } from '../kernel/outbox-context'
import type { StepContext } from '../kernel/part'
import { lacksOf } from '../state/partial-state'
import type { Hello } from '../wire/outbox-messages'
import { isFollowing } from './client/roles'
import type { OutboxSettings } from './common/settings'

/** Sends `hello` to a peer, unless the peer already assumes the right role. */
export function sendHello(context: StepContext, settings: OutboxSettings, name: string, isAsking = false): void {
  const { event, hasAsked } = contactOf(context, name)
  const isAssumed =
    event.role === 'client'
      ? isAuthority(context)
      : event.role === 'server' && isFollower(context) && !context.outbox.decides
  if (event.hasOutbox && (hasAsked || !isAssumed)) post(context, name, { ...ownHello(context, settings), isAsking })
}

/** Sends `hello` to all peers if it has changed. Without a change of role, only a follower's `hello` can change. */
export function announce(context: StepContext, settings: OutboxSettings, isNewRole = false): void {
  const { role, hello: last, contacts } = context.outbox
  if (!isNewRole && role !== 'follower') return
  const hello = ownHello(context, settings)
  const isSame =
    !isNewRole &&
    last?.expectsServer === hello.expectsServer &&
    last.decides === hello.decides &&
    last.path.join('\n') === hello.path.join('\n') &&
    classes.every(of => sameFields(last.lacks[of], hello.lacks[of]))
  if (isSame) return
  setOutbox(context, { hello })
  for (const name of contacts.keys()) sendHello(context, settings, name)
}

function ownHello(context: StepContext, settings: OutboxSettings): Hello {
  const { role, decides, expectsServer, upstream } = context.outbox
  // An edge includes its upstream in the path before that has answered, so that a cycle of edges is detected.
  const path = decides || isFollowing(context) ? upstreamOf(context)?.hello?.path : undefined
  const above = path?.slice(path.indexOf(context.self) + 1)
  const lacks = byClass(of => lacksOf(context, settings[of]))
  return {
    kind: 'hello',
    role,
    decides,
    expectsServer,
    path: above ? [...above, upstream as string] : [],
    lacks,
    isAsking: false,
  }
}
