// A register on any replicas, whose members can change while reads and writes continue.
// One process decides the configuration. With several, keep the configuration in a CASPaxos register.

import { type OperationId, type Outcome, operationId } from 'meldkit'
import {
  type AbdAnswer,
  type AbdAsk,
  type AbdOperation,
  abdRead,
  abdWrite,
  type Configuration,
  canSettle,
  replacedConfiguration,
  runOperation,
  settledConfiguration,
} from 'meldkit/quorum'

export interface Register<Value> {
  read(id: OperationId): Promise<Outcome<Value>>
  write(id: OperationId, value: Value): Promise<Outcome<Value>>
  /** Replaces a member, and resolves when the new configuration holds the data. */
  replace(lost: string, fresh: string): Promise<Configuration>
}

export interface RegisterOptions<Value> {
  readonly first: Configuration
  readonly ask: (to: string, ask: AbdAsk<Value>) => Promise<AbdAnswer<Value>>
  readonly deadlineMs?: number
  readonly note?: (note: string) => void
}

export function openRegister<Value>({ first, ask, deadlineMs = 500, note }: RegisterOptions<Value>): Register<Value> {
  let configuration = first

  // #region operations
  const run = (operation: AbdOperation<Value>) =>
    runOperation(operation, { ask, now: Date.now, random: Math.random, sleep, ...(note && { note }) })

  const read = (id: OperationId) => run(abdRead<Value>({ id, configuration, deadlineMs }))

  async function write(id: OperationId, value: Value): Promise<Outcome<Value>> {
    const outcome = await run(abdWrite({ id, configuration, deadlineMs, value }))
    if (outcome.kind !== 'unknown') return outcome
    // Look for a replica that has the first attempt's tag.
    return run(abdWrite({ id, configuration, deadlineMs, value, resume: 'find' }))
  }
  // #endregion

  // #region replace
  async function replace(lost: string, fresh: string): Promise<Configuration> {
    // Operations now need a quorum of both configurations.
    configuration = replacedConfiguration(configuration, lost, fresh)
    const { epoch } = configuration
    for (let attempt = 1; ; attempt++) {
      // A read in the joint epoch transfers the value.
      const moved = await read(operationId(`epoch-${epoch}`, attempt))
      const holders = new Set(moved.by)
      if (moved.kind === 'ok' && canSettle(configuration, holders)) {
        configuration = settledConfiguration(configuration, holders)
        return configuration
      }
      await sleep(50)
    }
  }
  // #endregion

  return { read, write, replace }
}

function sleep(ms: number, over?: Promise<void>): Promise<void> {
  return new Promise(resolve => {
    const timer = setTimeout(resolve, ms)
    over?.then(() => {
      clearTimeout(timer)
      resolve()
    })
  })
}
