/**
 * The code that checks changes, and handles rejections and intervals out of order. A client that receives only from its
 * server needs none.
 */

import { accepts } from './change-filter'
import type { ReceivingExtension } from './extensions'
import { receiveEarly, releaseAll } from './receive-early'
import { receiveRejection } from './receive-rejection'

export const receiving: ReceivingExtension = { accepts, receiveRejection, receiveEarly, releaseAll }
