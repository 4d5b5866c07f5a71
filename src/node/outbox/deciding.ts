/**
 * The code of an authority. A store loads it when it opens with that role, or with its first submit.
 */

import { receiveChanges, receiveSubmit, releaseHolds } from './decide'
import { receiveRepair } from './repair'
import type { Deciding } from './settings'

export const deciding: Deciding = { receiveChanges, receiveSubmit, releaseHolds, receiveRepair }
