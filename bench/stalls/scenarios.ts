/** The scenarios, in the order of the page. */
import type { Scenario } from './scenario'
import { upload } from './upload'

export const scenarios: readonly Scenario[] = [upload]
