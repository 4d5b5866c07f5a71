/** Decides which changes of a guarantee are safe while old clients write. */

import { show } from '../../core/base/error'
import type { AnyCrdt } from '../../types/contract'
import type { Guaranteed } from '../catalog'
import type { Quorum, QuorumSize } from '../fields/quorum'
import { classOf } from '../schema'
import { copyInstead, impossible } from './lens'
import type { Slot } from './record'

type Declarations = NonNullable<Slot['declarations']>

/**
 * Returns the class in which a field is stored, which no migration changes. Undefined for weak, strong and quorum
 * fields, and inside structs.
 */
export function homeOf({ declarations }: Pick<Slot, 'declarations'>): ReturnType<typeof classOf> {
  return declarations && classOf(declarations.at(-1) as Guaranteed)
}

/** Rejects a guarantee that a field with these earlier ones cannot keep. */
export function checkGuarantee(declarations: Declarations, next: Guaranteed): void {
  const [last] = declarations
  const home = homeOf({ declarations })
  if (home === undefined ? next.guarantee !== last.guarantee : classOf(next) === undefined)
    impossible(
      `${last.guarantee} data cannot become ${next.guarantee}: old clients use another protocol for it. ${copyInstead}`,
    )
  if (next.guarantee === 'session' && home === 'eventual')
    impossible(`session tokens do not cover data that began as eventual. ${copyInstead}`)
  if (next.guarantee === 'strong' && last.guarantee === 'strong' && next.group !== last.group)
    impossible(`a strong field cannot change its group, which is ${show(last.group)}. ${copyInstead}`)
  if (next.guarantee !== 'quorum' || last.guarantee !== 'quorum') return
  // The latest write may be as old as the first version.
  const missed = (declarations as readonly Quorum<AnyCrdt>[]).find(old => !sees(next, old))
  if (missed !== undefined) impossible(`reads could miss the writes of old clients. Keep read: ${show(last.read)}.`)
  if (!sees(last, next)) impossible(`the reads of old clients could miss writes. Keep write: ${show(last.write)}.`)
}

/** Returns true if one version's reads meet another's writes, among any members for which each version is valid. */
function sees(reader: Quorum<AnyCrdt>, writer: Quorum<AnyCrdt>): boolean {
  const areMajorities = reader.read === 'majority' && writer.write === 'majority'
  return areMajorities || isAtLeast(reader.read, writer.read) || isAtLeast(writer.write, reader.write)
}

function isAtLeast(a: QuorumSize, b: QuorumSize): boolean {
  return a === b || a === 'all' || b === 1 || (typeof a === 'number' && typeof b === 'number' && a > b)
}

/**
 * Returns true if the eventual class needs causal delivery. Rejects causal fields in both classes, which have no common
 * order.
 */
export function needsOrder(slots: readonly Slot[]): boolean {
  const causal = slots.filter(
    slot => !slot.isRemoved && slot.declarations && classOf(slot.declarations[0]) === 'causal',
  )
  const [raised, native] = ['eventual', 'causal'].map(home => causal.find(slot => homeOf(slot) === home))
  if (raised !== undefined && native !== undefined)
    impossible(
      `Migration of ${show(raised.label)}: it began as eventual, so its changes cannot be ordered with those of ` +
        `${show(native.label)}. If ${show(native.label)} is new, add it as eventual and make it causal in the next ` +
        `evolve. Otherwise: ${copyInstead}`,
    )
  return raised !== undefined
}
