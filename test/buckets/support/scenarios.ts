// The named scenarios of the simulation.

import type { Scenario } from './scenario'
import { cart, twoVersions } from './subjects'

const eventual = { guarantee: 'eventual', size: 3, subject: cart } as const
const quorum = { ...eventual, guarantee: 'quorum' } as const
const strong = { ...eventual, guarantee: 'strong' } as const
const losesData = true
const expires = true

export const scenarios = {
  eventual,
  'eventual with lost data': { ...eventual, losesData },
  'eventual with expiry': { ...eventual, expires },
  'eventual with expiry and lost data': { ...eventual, expires, losesData },
  'eventual on one server': { ...eventual, size: 1, losesData },
  'eventual on one server with expiry': { ...eventual, size: 1, expires },
  'eventual on five servers': { ...eventual, size: 5, losesData },
  'eventual with two versions': { ...eventual, subject: twoVersions, losesData, expires },
  quorum,
  'quorum with lost data': { ...quorum, losesData },
  'quorum with expiry and lost data': { ...quorum, expires, losesData },
  'quorum with a wild clock': { ...quorum, expires, hasWildClock: true },
  'quorum with awaited repair': { ...quorum, quorum: { repair: 'awaited' } },
  'quorum that reads one server': { ...quorum, quorum: { read: 1, write: 3, repair: 'awaited' }, losesData },
  'quorum that writes one server': { ...quorum, quorum: { read: 3, write: 1 }, losesData },
  'quorum on one server': { ...quorum, size: 1, losesData, expires },
  'quorum on five servers': { ...quorum, size: 5, quorum: { read: 2, write: 4 }, losesData },
  'quorum with two versions': { ...quorum, subject: twoVersions, losesData },
  strong,
  'strong with emptied servers': { ...strong, losesData },
  'strong on one server': { ...strong, size: 1 },
  'strong on five servers': { ...strong, size: 5, losesData },
  'strong with two versions': { ...strong, subject: twoVersions },
} as const satisfies Record<string, Scenario>
