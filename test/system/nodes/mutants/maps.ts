// Mistakes with the rows of strong maps.

import { digestOfWhole } from '../../../../src/guarantees/strong/register/field-data'
import { contendedStrong } from '../support/scenarios'
import { changed, type NodeMutant } from './nodes'

export const mapMutants: readonly NodeMutant[] = [
  {
    name: 'a member applies a write without checking the rows that it has used',
    within: 200,
    ...contendedStrong,
    hasMap: true,
    parts: {
      machine: changed({
        event(event, { strong }) {
          if (event.kind !== 'message' || !('uses' in event.message) || !event.message.write) return event
          const digest = digestOfWhole(strong.acceptors.get('map')?.value?.value?.map)
          const uses = event.message.uses.map(use => ({ ...use, keys: undefined, digest }))
          return { ...event, message: { ...event.message, uses } }
        },
      }),
    },
  },
  {
    name: 'a member does not read the differences of a register at its start',
    within: 300,
    nodes: 2,
    faults: ['crash'],
    kinds: ['strong'],
    operations: 16,
    hasMap: true,
    parts: {
      machine: changed({
        event: event =>
          event.kind === 'start'
            ? { ...event, records: new Map([...event.records].filter(([key]) => !key.includes('\u0001'))) }
            : event,
      }),
    },
  },
]
