// Quorums by count, majorities if left out.

import type { QuorumSystem } from '../../../src/quorum/systems/quorums'
import { counts } from '../../../src/quorum/systems/standard'

export function counted(members: readonly string[], read?: number, write?: number): QuorumSystem {
  const majority = Math.floor(members.length / 2) + 1
  return counts(members, { read: read ?? majority, write: write ?? majority })
}
