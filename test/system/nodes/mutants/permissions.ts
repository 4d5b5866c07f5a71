// Injected bugs in the permission checks of servers, one for each kind of write.

import type { ChangeFilter, IncomingChange } from '../../../../src/protocol/base/change-filter'
import type { NodeMachine } from '../../../protocol/support/full-node'
import { type Fields, isServer, type PermissionOptions, rule, servers } from '../support/permission-cluster'

interface Found {
  readonly name: string
  /** The maximum number of schedules for finding it. */
  readonly within: number
}

/** Passes an altered change to the rule. */
const asked =
  (other: (change: IncomingChange) => Partial<IncomingChange> | undefined): ChangeFilter =>
  change => {
    const instead = other(change)
    return instead && rule({ ...change, ...instead })
  }

/** Allows all changes of one kind. */
const unfiltered = (of: IncomingChange['of']): ChangeFilter => asked(change => (change.of === of ? undefined : {}))

type Machine = NodeMachine<typeof Fields, typeof Fields>

export const permissionMutants: readonly (Found & PermissionOptions)[] = [
  { name: 'eventual data is not filtered', within: 20, changeFilter: unfiltered('eventual') },
  { name: 'causal data is not filtered', within: 20, changeFilter: unfiltered('causal') },
  { name: 'weak data is not filtered', within: 20, changeFilter: unfiltered('weak') },
  { name: 'strong data is not filtered', within: 20, changeFilter: unfiltered('strong') },
  { name: 'quorum data is not filtered', within: 20, changeFilter: unfiltered('quorum') },
  { name: 'membership changes are not filtered', within: 20, changeFilter: unfiltered('members') },
  {
    name: 'a forged import is attributed to the writers that it names',
    within: 60,
    changeFilter: asked(({ from, writers }) =>
      writers.every(name => name === from) ? {} : { from: servers[0] as string },
    ),
  },
  {
    name: 'only the first field of a change is checked',
    within: 200,
    changeFilter: asked(({ data }) => ({ data: data.slice(0, 1) })),
  },
  {
    name: 'a client keeps what a server has rejected',
    within: 20,
    machine: (machine: Machine, id: string): Machine => ({
      initial: machine.initial,
      step(state, event) {
        const isVerdict =
          event.kind === 'message' && event.message.to === 'outbox' && event.message.body.kind === 'voids'
        return isVerdict && !isServer(id) ? { state, effects: [] } : machine.step(state, event)
      },
    }),
  },
]
