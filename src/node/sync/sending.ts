/**
 * The code that sends data. A follower needs it only for its neighbors, because its server gets entries instead.
 */

import { broadcast } from './broadcast'
import type { SendingExtension } from './extensions'
import { tick } from './retries'
import { sendOrBatch, sendTo, sendToAll } from './send'

export const sending: SendingExtension = { sendToAll, sendTo, sendOrBatch, tick, broadcast }
