/** The scenarios, in the order of the page. */
import { ordered } from './ordered'
import { purge, purgeFew } from './purge'
import { rejections } from './rejections'
import type { Scenario } from './scenario'
import { transaction } from './transaction'
import { upload } from './upload'

export const scenarios: readonly Scenario[] = [upload, transaction, ordered, rejections, purge, purgeFew]
