// The copy of docs/quorums.md, from one list of servers to another.

// #region copy
import type { ListableQuorumKv, RunOutcome } from 'meldkit/quorum'

function must<Value>(outcome: RunOutcome<Value>): Value {
  if (outcome.kind !== 'ok') throw new Error(outcome.reason)
  return outcome.value
}

export async function copy<Value>(from: ListableQuorumKv<Value>, to: ListableQuorumKv<Value>): Promise<void> {
  async function copyKey(key: string): Promise<void> {
    const value = must(await from.get(key))
    if (value !== undefined) must(await to.put(key, value))
  }
  let cursor: string | undefined
  do {
    const page = must(await from.list({ limit: 100, cursor }))
    await Promise.all(page.keys.map(copyKey))
    cursor = page.cursor
  } while (cursor !== undefined)
}
// #endregion
