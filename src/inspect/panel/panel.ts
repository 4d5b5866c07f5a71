/** The panel of a page. It is in a shadow root, and shows one of the inspected stores at a time. */

import { systemClock } from '../../runtime/platform'
import { alarm } from '../../runtime/timers'
import { type Context, onBatch } from '../context'
import { acceptsClients, hasUnsavedWork, isSwitchedOff, setOffline } from '../offline'
import { outcomesOf } from '../outcomes'
import { lineOf } from '../preview'
import { type Summary, summaryOf } from '../snapshot'
import type { InspectedStore } from '../types'
import { drawChildren, type Tag, tag } from './dom'
import { badge, type Shown, sections } from './sections'
import { addStyle } from './style'
import { type Branch, newBranch } from './values'

/** An inspected store. */
interface Subject extends Pick<Shown, 'log'> {
  readonly store: InspectedStore
  readonly context: Context
  readonly name: string
  readonly theme: string | undefined
  readonly close: () => void
}

type Section = keyof typeof sections

interface View extends Subject, Pick<Shown, 'reads'> {
  readonly branches: Partial<Record<Section, Branch>>
}

interface Panel {
  readonly root: ShadowRoot
  readonly timer: ReturnType<typeof alarm>
  views: readonly View[]
  view: View | undefined
  section: Section
  isOpen: boolean
  /** A selector for the element that gets the focus after the next drawing. */
  focus?: string | undefined
}

const panels = /* @__PURE__ */ new WeakMap<Document, Panel>()

/** However busy a store is, the panel is drawn at most this often. */
const redrawMs = 200
/** Ages grow without any event. */
const ageMs = 1000

const selectedTab = '[aria-selected=true]'

/** Adds a store to the panel. Returns a function that removes it, and the panel with its last store. */
export function addToPanel(subject: Subject, isOpen: boolean): () => void {
  const page = document
  const panel = panels.get(page) ?? newPanel()
  panels.set(page, panel)
  const view: View = { ...subject, branches: {}, reads: new Map() }
  panel.views = [...panel.views, view]
  panel.view ??= view
  panel.isOpen ||= isOpen
  const drawSoon = (): void => panel.timer.set(redrawMs)
  const unsubscribe = onBatch(view.context, drawSoon)
  const listeners = outcomesOf(view.context).listeners.add(drawSoon)
  draw(panel)
  return () => {
    unsubscribe()
    listeners.delete(drawSoon)
    panel.views = panel.views.filter(other => other !== view)
    if (panel.view === view) panel.view = panel.views[0]
    if (panel.view) return draw(panel)
    panel.timer.cancel()
    panel.root.host.remove()
    panels.delete(page)
  }
}

function newPanel(): Panel {
  const root = document.createElement('meldkit-inspector').attachShadow({ mode: 'open' })
  root.append(document.createElement('div'))
  addStyle(root)
  const timer = alarm(systemClock, () => draw(panel))
  const panel: Panel = { root, timer, views: [], view: undefined, section: 'Fields', isOpen: false }
  // The listeners of the elements only change state. The application's shortcuts must not see these events.
  for (const type of ['click', 'input', 'keydown', 'keyup', 'keypress'])
    root.addEventListener(type, event => {
      event.stopPropagation()
      const isButtonClick = type === 'click' && (event.target as Element).closest('button') !== null
      if (isButtonClick || type === 'input' || panel.focus) draw(panel)
    })
  return panel
}

function draw(panel: Panel): void {
  const { root, view, focus } = panel
  if (view === undefined) return
  // The body may not exist yet, and some frameworks replace its content.
  if (!root.host.isConnected) (document.body ?? document.documentElement).append(root.host)
  const content = panel.isOpen ? windowTag(panel, view) : launcherTag(panel)
  drawChildren(root.firstChild as Node, [tag('div', { class: `root ${view.theme ?? 'auto'}`, lang: 'en' }, content)])
  panel.focus = undefined
  if (focus) root.querySelector<HTMLElement>(focus)?.focus()
  if (panel.isOpen && panel.section === 'Fields' && view.context.plan.guarantees.includes('bounded'))
    panel.timer.set(ageMs)
}

function setOpen(panel: Panel, isOpen: boolean): void {
  panel.isOpen = isOpen
  panel.focus = isOpen ? selectedTab : '.launcher'
}

function launcherTag(panel: Panel): Tag {
  const rejected = panel.views.reduce((sum, { context }) => sum + outcomesOf(context).rejections.size, 0)
  return tag(
    'button',
    { class: 'launcher', title: 'Open the inspector', onclick: () => setOpen(panel, true) },
    'Meldkit',
    panel.views.some(({ context }) => isSwitchedOff(context)) && badge('offline', 'warn'),
    rejected > 0 && badge(`${rejected} rejected`, 'bad'),
  )
}

function windowTag(panel: Panel, view: View): Tag {
  const { section } = panel
  const { context, branches } = view
  const summary = summaryOf(context)
  branches[section] ??= newBranch()
  const content = sections[section]({ ...view, ...summary, branch: branches[section], redraw: () => draw(panel) })
  function onkeydown({ key }: KeyboardEvent): void {
    if (key === 'Escape') setOpen(panel, false)
  }
  const key = `${panel.views.indexOf(view)} ${section}`
  return tag(
    'section',
    { 'aria-label': 'Meldkit inspector', onkeydown },
    headerTag(panel, view),
    tabsTag(panel, summary),
    isSwitchedOff(context) &&
      hasUnsavedWork(context) &&
      tag('p', { class: 'warn', role: 'status' }, 'This tab cannot save its changes. Go online before you reload.'),
    tag('div', { key, role: 'tabpanel', 'aria-label': section, tabindex: '0' }, ...content),
  )
}

function headerTag(panel: Panel, view: View): Tag {
  const { store, context, name } = view
  const { views } = panel
  function choose({ target }: { target: HTMLSelectElement }): void {
    panel.view = views[target.selectedIndex]
  }
  const options = views.map((each, i) => tag('option', { value: `${i}` }, lineOf(each.name)))
  const checkbox = tag('input', {
    type: 'checkbox',
    role: 'switch',
    checked: isSwitchedOff(context),
    disabled: context.isClosed || acceptsClients(context),
    oninput: ({ target }: { target: HTMLInputElement }) => setOffline(store, target.checked && !context.isClosed),
  })
  return tag(
    'header',
    {},
    tag('b', {}, 'Meldkit'),
    views.length > 1
      ? tag('select', { 'aria-label': 'Store', value: `${views.indexOf(view)}`, oninput: choose }, ...options)
      : tag('span', { class: 'note' }, lineOf(name)),
    tag('label', {}, checkbox, 'Offline'),
    tag('button', { 'aria-label': 'Minimize', title: 'Minimize (Escape)', onclick: () => setOpen(panel, false) }, '–'),
    tag('button', { 'aria-label': 'Stop inspecting', title: 'Stop inspecting', onclick: view.close }, '×'),
  )
}

function tabsTag(panel: Panel, { pendingCount, rejections }: Summary): Tag {
  const names = Object.keys(sections) as Section[]
  function select(section: Section): void {
    panel.section = section
    panel.focus = selectedTab
  }
  function onkeydown(event: KeyboardEvent): void {
    const at = names.indexOf(panel.section)
    const next = { ArrowLeft: at - 1, ArrowRight: (at + 1) % names.length, Home: 0, End: -1 }[event.key]
    if (next === undefined) return
    event.preventDefault()
    select(names.at(next) as Section)
  }
  const tabs = names.map(name => {
    const isSelected = name === panel.section
    return tag(
      'button',
      { role: 'tab', 'aria-selected': `${isSelected}`, tabindex: isSelected ? '0' : '-1', onclick: () => select(name) },
      name,
      name === 'Pending' && pendingCount > 0 && badge(pendingCount.toLocaleString('en'), 'warn'),
      name === 'Rejections' && rejections.length > 0 && badge(`${rejections.length}`, 'bad'),
    )
  })
  return tag('div', { role: 'tablist', onkeydown }, ...tabs)
}
