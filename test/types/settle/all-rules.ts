// The functions of `replica/settle.ts`, with the rules for sequences loaded.

import type { Delta } from '../../../src/replica/replica'
import { sequenceRules } from '../../../src/replica/sequence-rules'
import * as settle from '../../../src/replica/settle'
import type { AnyCrdt } from '../../../src/types/contract'

export const sequences = () => sequenceRules

export const blankDelta = <T extends AnyCrdt>(type: T, change: Delta<T>) => settle.blankDelta(type, change, sequences)

export const rebaseDelta = <T extends AnyCrdt>(
  type: T,
  change: Delta<T>,
  was: Delta<T>,
  now: Delta<T>,
  options: Omit<Parameters<typeof settle.rebaseDelta>[4], 'sequences'> = {},
) => settle.rebaseDelta(type, change, was, now, { ...options, sequences })
