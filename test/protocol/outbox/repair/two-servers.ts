// Two servers of a shop with private rows, which can be cut apart.

import { eventual, pnCounter } from 'meldkit'
import type { Store } from 'meldkit/store'
import type { Disk } from '../../../support/world/disk'
import type { OpenOptions } from '../../../support/world/world'
import { authorize, rules, schema as shop } from '../../partial-sync/stories'
import type { Story } from '../stories'

export const schema = { ...shop, total: eventual(pnCounter()) }
export type Shop = Store<typeof schema>

interface Servers {
  readonly startOther: (disk: Disk, version?: typeof schema) => Promise<Shop>
  /** Starts the server that clients reach at `w.at`. */
  readonly start: (options: OpenOptions & { readonly disk: Disk }, version?: typeof schema) => Promise<Shop>
  readonly cut: () => void
  readonly heal: () => void
}

const admitting =
  (clients = authorize): typeof authorize =>
  (line, peer) =>
    ['server', 'other'].includes(peer.name) ? { write: true, members: true, forward: true } : clients(line, peer)
const asOther = { replica: 'other', rules, authorize: admitting() }
const asServer = (options: OpenOptions) => ({
  ...options,
  replica: 'server',
  rules,
  authorize: admitting(options.authorize),
})

export const topologies: Record<string, (w: Story) => Servers> = {
  'a member'(w) {
    const [between, members] = [w.channel(), ['server', 'other']]
    return {
      startOther: (disk, version = schema) => w.open(version, { ...asOther, disk, members, peers: [between] }),
      start: (options, version = schema) => w.open(version, { ...asServer(options), members, peers: [w.at, between] }),
      cut: () => between.cut('other'),
      heal: () => between.heal('other'),
    }
  },
  'an edge server'(w) {
    const central = w.address()
    const line = central.line()
    return {
      startOther: (disk, version = schema) =>
        w.open(version, { ...asOther, disk, members: ['other'], peers: [central] }),
      start: (options, version = schema) => w.open(version, { ...asServer(options), peers: [w.at, line] }),
      cut: line.cut,
      heal: line.heal,
    }
  },
}

export const shownBy = ({ tags, note }: Shop): string => `${[...tags.value].sort().join()}|${note.value}`
export const recordsOf = ({ records }: Disk): string[] =>
  [...records.keys()].filter(key => key.startsWith('repairs/')).sort()
