// The panel of one replica: its map, and each field with its guarantee and status.

import type { Region } from '../regions'
import type { PageData } from './data'
import { button, element, mark, write } from './elements'
import { mapView } from './map-view'
import { type Row, rowsOf } from './rows'
import type { World } from './world'

export interface ReplicaView {
  readonly node: HTMLElement
  readonly show: (now: number) => void
}

interface RowView {
  readonly node: HTMLElement
  readonly show: (row: Row) => void
}

/** The buttons beside the titles of fields. */
const actions: { readonly [title: string]: readonly [text: string, act: (world: World, region: Region) => void] } = {
  'Watch list': ['move here', (world, region) => world.dispatcher.send(region)],
  Briefing: ['write', (world, region) => world.brief(region)],
}

/** Draws the panel of a replica. */
export function replicaView(region: Region, world: World, data: PageData): ReplicaView {
  const map = mapView(region, data)
  const list = element('dl', 'rows')
  const waiting = element('p', 'waiting')
  const rows = new Map<string, RowView>()
  const node = element('article', `replica ${region}`, map.node, list, waiting)
  node.setAttribute('aria-label', region)
  return {
    node,
    show(now) {
      const store = world.network.store(region)
      mark(node, 'state', store === undefined ? 'dead' : 'alive')
      list.inert = store === undefined
      map.show(store, now)
      if (store === undefined) {
        write(waiting, `Killed. ${world.desks[region].waiting()} batches are waiting. Saved data is still on its disk.`)
        return
      }
      for (const row of rowsOf(region, store, world, now)) {
        let view = rows.get(row.title)
        if (view === undefined) {
          view = rowView(region, row, () => actions[row.title]?.[1](world, region))
          rows.set(row.title, view)
          list.append(view.node)
        }
        view.show(row)
      }
    },
  }
}

/** The tooltips of the guarantees. */
const promises: Readonly<Record<Row['guarantee'], string>> = {
  weak: 'Visible immediately. Expires after 4 s without an update.',
  eventual: 'Works offline; all replicas end up with the same value.',
  causal: 'Like eventual, but a reply is never visible before the message it answers.',
  session: 'You always see your own writes and earlier reads, on any replica. A read may wait for them.',
  bounded: 'Marked as stale when it may be missing changes older than 2 s.',
  quorum: 'A read returns the last write, or fails without a majority.',
  strong: 'A majority must agree on each change, so no gate is assigned twice.',
}

function badge(guarantee: Row['guarantee']): HTMLElement {
  const made = element('abbr', 'guarantee', guarantee)
  made.title = promises[guarantee]
  return made
}

function rowView(region: Region, { guarantee, title, cells = [] }: Row, act: () => void): RowView {
  const status = element('span', 'status')
  const name = element('dt', '', element('span', 'title', title), badge(guarantee))
  const action = actions[title]
  if (action !== undefined) {
    const control = button(action[0], 'action', act)
    control.setAttribute('aria-label', `${action[0]}: ${title}, ${region}`)
    name.append(control)
  }
  name.append(status)
  const value = element('dd', 'value')
  const boxes = cells.map(cell => {
    const holder = element('b', '')
    return { holder, node: element('span', 'gate', element('span', '', cell.name), holder) }
  })
  if (boxes.length > 0) value.append(element('div', 'gates', ...boxes.map(box => box.node)))
  const node = element('div', `row ${guarantee}`, name, value)
  return {
    node,
    show(row) {
      write(status, row.status.text)
      mark(status, 'tone', row.status.tone)
      boxes.forEach((box, i) => {
        const cell = row.cells?.[i]
        write(box.holder, cell?.text ?? '')
        mark(box.node, 'tone', cell?.tone ?? 'free')
      })
      if (boxes.length === 0) write(value, row.lines.join('\n'))
    },
  }
}
