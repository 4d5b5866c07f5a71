/**
 * Both sides of a rejection. A client needs neither while it receives only from its server.
 */

import { filterChange } from './change-filter'
import type { RejectionsExtension } from './extensions'
import { receiveRejection } from './receive-rejection'

export const rejections: RejectionsExtension = { filterChange, receiveRejection }
