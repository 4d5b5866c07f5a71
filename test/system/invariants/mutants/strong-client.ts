// A plausible mistake for each invariant of the strong client.

import type { invariants } from '../strong-client'
import type { Mutants } from './mutant'
import { contendedMap, contendedRegister, contendedRow, strongWindow } from './row-scripts'

export const strongClientMutants: Mutants<typeof invariants> = {
  'The first call of each register has begun, and the rest are `waiting`.': {
    name: 'the end of a call does not start the next',
    path: 'guarantees/strong/rows/row-calls.ts',
    original: "next?.state === 'waiting'",
    mutated: 'false',
    run: contendedMap,
  },
  '`open` is at least 1 while a call is `asking` with a write.': {
    name: 'a sent write is not counted as open',
    path: 'guarantees/strong/rows/row-calls.ts',
    original: 'call.open + 1',
    mutated: 'call.open',
    run: contendedRow,
  },
  '`since` grows only when all copies of the write have been answered.': {
    name: 'every answer moves the position of a write',
    path: 'guarantees/strong/rows/row-client.ts',
    original: 'call.open === 0 ? place : call.since',
    mutated: 'place',
    run: contendedRow,
  },
  'Each register has at most one running operation.': {
    name: 'an operation starts beside the running one',
    path: 'guarantees/strong/consensus/proposer.ts',
    original: 'runningOn(context, key)',
    mutated: 'undefined',
    run: contendedRegister,
  },
  'A client is in `waiting` at most once, and not while it has the turn.': {
    name: 'a client that gets its turn keeps waiting',
    path: 'guarantees/strong/clients/client-queue.ts',
    original: 'queue.waiting.filter(each => each !== first)',
    mutated: 'queue.waiting',
    run: contendedRegister,
  },
  'A client has the turn only while `newest` is known.': {
    name: "a turn outlasts another member's write",
    path: 'guarantees/strong/clients/client-queue.ts',
    original: '{ base: state, newest: state, made: [], holder: undefined }',
    mutated: '{ base: state, newest: state, made: [] }',
    run: contendedRegister,
  },
  '`newest` is `base` while `made` is empty.': {
    name: 'the next round builds on the base of the last',
    path: 'guarantees/strong/clients/client-queue.ts',
    original: '{ base: newest, made: [], readers: [], leader: undefined }',
    mutated: '{ made: [], readers: [], leader: undefined }',
    run: contendedRegister,
  },
  '`early` is empty once `newest` is known.': {
    name: 'a round forgets the changes that came without a turn',
    path: 'guarantees/strong/reconfigure.ts',
    original: 'applyEarlyChanges(context, settings, key)',
    mutated: 'undefined',
    run: contendedRegister,
  },
  'The timer is set while a client waits or has the turn.': {
    name: 'a turn has no timer',
    path: 'guarantees/strong/clients/client-queue.ts',
    original: 'isBusy && !queue.isTimed',
    mutated: 'needsRound && !queue.isTimed',
    run: contendedRegister,
  },
  'The register has one operation of the kind `batch` if `batch` has requests, and otherwise none.': {
    name: 'a request starts a second batch',
    path: 'guarantees/strong/rows/row-server.ts',
    original: 'queue.batch.length > 0',
    mutated: 'false',
    run: contendedRow,
  },
  'No two turns reserve the same row.': {
    name: 'a reserved row is reserved again',
    path: 'guarantees/strong/rows/row-server.ts',
    original: 'wantsTurn && mustWait(request, turns)',
    mutated: 'false',
    run: contendedRow,
  },
  'Each selection has exactly the rows and the cut that its filter selects in `version`.': {
    name: 'a row never leaves a selection',
    path: 'guarantees/strong/selections/selected-rows.ts',
    original: 'champUpdate(rows, key, () => cell)',
    mutated: 'cell === undefined ? rows : champUpdate(rows, key, () => cell)',
    run: strongWindow,
  },
  'Each selection has the name of a map, or of a filter in `filters`.': {
    name: 'a selection outlasts its filter',
    path: 'guarantees/strong/selections/server.ts',
    original: '[filters, selections]',
    mutated: '[filters]',
    run: strongWindow,
  },
  'Each client is connected, or is in `renewing`.': {
    name: 'selections outlast their connection',
    path: 'guarantees/strong/selections/part.ts',
    original: 'member().setClient(context, key, peer)',
    mutated: 'undefined',
    run: strongWindow,
  },
  'If `interests` is set, it lists each selection of each client, with its current rights.': {
    name: 'the index of the selections misses a new one',
    path: 'guarantees/strong/selections/server.ts',
    original: 'after && wantsSame(before, after)',
    mutated: 'after',
    run: strongWindow,
  },
}
