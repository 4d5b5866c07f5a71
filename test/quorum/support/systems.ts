// Quorums by count, majorities if left out.

import { counts } from '../../../src/quorum/systems/counts'
import type { QuorumSystem } from '../../../src/quorum/systems/quorums'

export function counted(members: readonly string[], read?: number, write?: number): QuorumSystem {
  const majority = Math.floor(members.length / 2) + 1
  return counts(members, { read: read ?? majority, write: write ?? majority })
}
