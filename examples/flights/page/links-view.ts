// The three replicas and the links between them, each with its button.

import { type Region, regions } from '../regions'
import { button, drawing, element, mark, write } from './elements'
import { type Link, links } from './network'
import type { World } from './world'

/** A strip above the panels, each replica above its own. */
export interface LinksView {
  readonly node: HTMLElement
  readonly show: () => void
}

/** The lines on a surface of 600 by 84: two short ones, and one around. */
const lines: Readonly<Record<string, string>> = {
  'west-central': 'M100 62H300',
  'central-east': 'M300 62H500',
  'west-east': 'M100 62V14H500V62',
}

/** Draws the network. */
export function linksView(world: World): LinksView {
  const { network } = world
  const ways = links.map(link => {
    const name = link.join('-')
    const line = drawing('path', { d: lines[name] ?? '', class: 'line' })
    const flip = () => network.setLink(link, !network.isWhole(link))
    const control = button('', `link ${name}`, flip)
    return { link, name, line, control }
  })
  const stations = regions.map(region => ({ region, ...stationOf(region, world) }))
  const surface = drawing('svg', { viewBox: '0 0 600 84', preserveAspectRatio: 'none', 'aria-hidden': 'true' })
  surface.append(...ways.map(({ line }) => line))
  const node = element('section', 'network', surface)
  node.append(...stations.map(({ node: station }) => station), ...ways.map(({ control }) => control))
  node.setAttribute('aria-label', 'Replicas and links')

  const isAlive = (link: Link) => link.every(region => network.store(region) !== undefined)
  function show(): void {
    for (const { link, line, control } of ways) {
      const state = !network.isWhole(link) ? 'cut' : isAlive(link) ? 'whole' : 'idle'
      mark(line, 'state', state)
      mark(control, 'state', state)
      const action = network.isWhole(link) ? 'cut' : 'heal'
      control.setAttribute('aria-label', `${action} the link from ${link.join(' to ')}`)
      write(control, action)
    }
    for (const station of stations) station.show()
  }
  return { node, show }
}

/** The button that cuts both connections of east, or restores them. */
export function offlineButton({ network }: World): { readonly node: HTMLElement; readonly show: () => void } {
  const own = links.filter(([a, b]) => [a, b].some(region => region === 'east'))
  const isOnline = () => own.some(network.isWhole)
  const node = button('', 'offline', () => {
    const wasOnline = isOnline()
    for (const link of own) network.setLink(link, !wasOnline)
  })
  return {
    node,
    show: () => write(node, isOnline() ? 'Take east offline' : 'Reconnect east'),
  }
}

/** A replica's name, and the button that kills it or starts it again. */
function stationOf(region: Region, world: World): { readonly node: HTMLElement; readonly show: () => void } {
  let isStarting = false
  const control = button('kill', 'life', () => {
    if (world.network.store(region) !== undefined) void world.kill(region)
    else if (!isStarting) {
      isStarting = true
      void world.start(region).finally(() => {
        isStarting = false
      })
    }
  })
  const node = element('div', `station ${region}`, element('span', 'dot'), element('h2', '', region), control)
  return {
    node,
    show() {
      const isRunning = world.network.store(region) !== undefined
      mark(node, 'state', isRunning ? 'alive' : 'dead')
      write(control, isRunning ? 'kill' : 'start')
      control.setAttribute('aria-label', `${isRunning ? 'kill' : 'start'} ${region}`)
    },
  }
}
