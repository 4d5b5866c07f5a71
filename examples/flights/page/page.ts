// The page of `npm start -- --web`: puts the parts together, and lets time pass.

import { regions } from '../regions'
import type { PageData } from './data'
import { button, element, mark, write } from './elements'
import { linksView, offlineButton } from './links-view'
import { replicaView } from './replica-view'
import { timelineView } from './timeline-view'
import { worldOf } from './world'

/** How often something happens, and how often it is shown. */
const [tickMs, showMs] = [100, 250]
/** Limits how much time one tick catches up on. */
const leapMsMax = 250
/**
 * A background tab is woken at most once a second, so late answers would look like a partition. The simulation pauses
 * until the stores have exchanged messages again.
 */
const wakeMs = 1500
/** Minutes of the records in a second. */
const speeds = [0, 5, 10, 30] as const

const data = (await (await fetch('/data.json')).json()) as PageData
const now = () => performance.now()
const world = await worldOf(data, now)

const clock = element('time', '')
const choices = speeds.map(speed => {
  const choice = button(speed === 0 ? 'pause' : `${speed} min/s`, '', () => choose(speed))
  return { speed, choice }
})
function choose(speed: number): void {
  world.setSpeed(speed)
  for (const each of choices) {
    mark(each.choice, 'state', each.speed === speed ? 'on' : 'off')
    each.choice.setAttribute('aria-pressed', String(each.speed === speed))
  }
}
choose(10)

const network = linksView(world)
const offline = offlineButton(world)
const panels = regions.map(region => replicaView(region, world, data))
const timeline = timelineView(world)
document
  .querySelector('header')
  ?.append(offline.node, clock, element('div', 'speeds', ...choices.map(({ choice }) => choice)))
document
  .querySelector('main')
  ?.replaceChildren(network.node, element('section', 'replicas', ...panels.map(({ node }) => node)), timeline.node)

const day = new Intl.DateTimeFormat('en', {
  timeZone: 'UTC',
  weekday: 'short',
  day: 'numeric',
  month: 'short',
  year: 'numeric',
})
const minute = new Intl.DateTimeFormat('en', { timeZone: 'UTC', hour: '2-digit', minute: '2-digit', hourCycle: 'h23' })

function show(): void {
  const at = world.at()
  write(clock, world.isOver() ? 'End of the records' : `${day.format(at)}, ${minute.format(at)}`)
  network.show()
  offline.show()
  for (const panel of panels) panel.show(now())
  timeline.show(now())
}

let [last, awakeAt] = [now(), 0]
document.addEventListener('visibilitychange', () => {
  awakeAt = now() + wakeMs
})
setInterval(() => {
  if (!document.hidden && now() >= awakeAt) world.tick(Math.min(leapMsMax, now() - last))
  last = now()
}, tickMs)
setInterval(show, showMs)
// Shows the effect of a click at once.
document.addEventListener('click', show)
show()
