/** Finds the other servers that may decide about the same changes. A single server has none, and skips `peers/`. */

import { classes, type DataClass } from '../../base/data-class'
import { votersOf } from '../../base/members'
import { contactOf, isEqualServer, peerNames } from '../../kernel/outbox-context'
import type { StepContext } from '../../kernel/part'
import { permissionProblem } from './incoming'
import type { OutboxSettings } from './settings'

/** Returns the connected servers that may send voids and holds. */
export const equalsOf = (context: StepContext, settings: OutboxSettings): readonly string[] =>
  peerNames(context).filter(name => isTrusted(context, settings, name))

export function hasEqualServers(context: StepContext, settings: OutboxSettings): boolean {
  return requiredOf(context, settings).length > 0 || equalsOf(context, settings).length > 0
}

/** Returns true for an equal server that may send voids and holds: it may read and write all fields. */
export function isTrusted(context: StepContext, settings: OutboxSettings, from: string): boolean {
  const contact = contactOf(context, from)
  const mayWrite = (of: DataClass): boolean =>
    permissionProblem(
      { context, settings, from, of },
      settings[of].type.children.map(([name]) => name),
    ) === undefined
  return isEqualServer(context.outbox, contact) && !contact.event.hidden?.length && classes.every(mayWrite)
}

/** Returns the servers whose answers are awaited without a timeout. */
export const requiredOf = (context: StepContext, { options }: OutboxSettings): readonly string[] => [
  ...otherVoters(context),
  ...(options.isRelayed ? [stream] : []),
]

/** Stands for the stream of a relay engine among the servers that are asked. No store has this name. */
export const stream = ''

export const otherVoters = ({ members, self }: StepContext): readonly string[] =>
  votersOf(members).filter(name => name !== self)
