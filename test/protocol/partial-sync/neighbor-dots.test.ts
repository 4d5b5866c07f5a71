// A client with windows names its neighbors to its server. That must reveal nothing about other users.

import { eventual, lwwMap } from 'meldkit'
import { rulesOf } from 'meldkit/store'
import { expect, onTestFinished, test } from 'vitest'
import * as demand from '../../../src/protocol/partial-sync/demand'
import { sender } from '../../../src/protocol/partial-sync/sender'
import { filterOf } from '../../../src/protocol/selection/filter'
import { textIn } from '../../system/outbox-model/frame-text'
import { replacing } from '../../system/outbox-model/mutants'
import { story } from '../outbox/stories'

const schema = { issues: eventual(lwwMap<{ rank: number; owner: string }>()) }
const rules = rulesOf<typeof schema, string>(schema, { issues: { read: ({ row, user }) => row.owner === user } })

test.each([
  ['ann', true],
  ['bob', false],
])(
  'a client of Ann that names a store of %s learns of its writes to other rows: %s',
  story(true, async (w, user: string, isRevealed: boolean) => {
    const named = filterOf('\u0001neighbors', { keys: ['the-other-store'] })
    const naming: demand.Others = { ...sender, withNeighbors: (_, filters) => [named, ...filters] }
    onTestFinished(
      replacing(
        demand,
        'requestRows',
        real => (context, settings, _, before) => real(context, settings, naming, before),
      )(),
    )
    await w.serve(schema, { rules, authorize: (_, { credentials }) => ({ user: credentials, write: true }) })
    const [line, options] = [w.at.line(), { onDemand: ['issues'] }]
    let received = ''
    line.onFrame = frame => (received += textIn(frame))
    const ann = await w.open(schema, { ...options, credentials: 'ann', peers: [line] })
    const other = await w.open(schema, {
      ...options,
      credentials: user,
      replica: 'the-other-store',
      peers: [w.at.line()],
    })
    ann.issues.rows({ where: { rank: 1 }, sortBy: 'rank', limit: 2 }).subscribe(() => {})
    await w.pass(1000)
    other.issues.change(issues => issues.set('far', { rank: 2, owner: user }))
    await w.pass(100)
    ann.issues.change(issues => issues.set('near', { rank: 1, owner: 'ann' }))
    await w.pass(1000)
    expect(received.includes('the-other-store')).toBe(isRevealed)
  }),
)
