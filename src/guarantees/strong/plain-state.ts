/** Converts between the plain value that a strong or quorum register stores, and the CRDT state that migrations use. */

import { replicaId } from '../../clocks/replica-id'
import type { Json } from '../../codec/value'
import { change } from '../../replica/change'
import { emptyDelta, emptyDeltaLog, replicaOf } from '../../replica/replica'
import type { AnyCrdt } from '../../types/contract'
import { dotEntry } from '../../types/dot-fun'

function stateOf(type: AnyCrdt, stored: Json | undefined): unknown {
  return stored === undefined ? type.bottom : [dotEntry(replicaId('before'), 1, 0, stored)]
}

/** Returns what the application sees of a stored value. */
export function plainView(type: AnyCrdt, stored: Json | undefined): unknown {
  return stored === undefined || type.lens !== undefined ? type.view(stateOf(type, stored)) : stored
}

/** Returns the value to store after a recipe; undefined if it wrote nothing. */
export function plainChange(
  type: AnyCrdt,
  stored: Json | undefined,
  recipe: (edit: never) => unknown,
): Json | undefined {
  const before = replicaOf<AnyCrdt>(
    replicaId('plain'),
    { ...emptyDelta(type), state: stateOf(type, stored) },
    emptyDeltaLog(),
  )
  const [after] = change(type, before, edit => recipe(edit as never))
  return after === before ? undefined : after.state[0].value
}
