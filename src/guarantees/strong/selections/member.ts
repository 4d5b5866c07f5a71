/** The half of strong maps and sets that only a member runs: it serves their rows, filters and read rules. */

import { sweepPins } from '../../membership/pins'
import { rowServer } from '../rows/row-server'
import { selectedData } from './answer'
import { guardedVerdicts } from './guard'
import { receiveHeldRows } from './reuse'
import { cacheBytesOf, notifyOfAll, setClient, watchFilter } from './server'
import { doWork, followAcceptors, readAgain, roundEnded, scheduleWork } from './updates'

export const rowsMember = {
  // Requests
  rowServer,
  guardedVerdicts,
  selectedData,
  receiveHeldRows,
  sweepPins,
  // Clients and their filters
  watchFilter,
  setClient,
  notifyOfAll,
  cacheBytesOf,
  // Changes of the rows
  readAgain,
  roundEnded,
  followAcceptors,
  scheduleWork,
  doWork,
}

export type RowsMember = typeof rowsMember
