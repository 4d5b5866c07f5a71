// Checks for the levels above regular.

import { checkRegister, type History, operationText, type Verdict } from 'meldkit/check'

export const isLinearizable = (history: History): Verdict => checkRegister(history)

/** Checks that no read returns an older value than one acknowledged or read before it began. */
export const isMonotonic = (history: History): Verdict => {
  const completed = history.filter(({ outcome, version }) => outcome === 'ok' && version !== undefined)
  const base = { guarantee: 'monotonic quorum reads', steps: completed.length } as const
  for (const read of history.filter(({ name, outcome }) => name === 'read' && outcome === 'ok')) {
    const newer = completed.find(({ version, return: end }) => {
      const counter = read.version?.[0] ?? 0
      return end! < read.call && version![0] > counter
    })
    if (newer === undefined) continue
    return {
      ...base,
      kind: 'violation',
      anomaly: 'older read',
      operations: [newer, read],
      explanation: `"${operationText(read)}" is older than "${operationText(newer)}".`,
    }
  }
  return { ...base, kind: 'ok' }
}
