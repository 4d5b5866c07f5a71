// Coordinates and labels in the pages and texts of sample runs, with every kind of fault.
// @module-tag long

import { Window } from 'happy-dom'
import { checkLinearizable, historyHtml, registerModel } from 'meldkit/check'
import { type FaultKind, faultKinds, type Run, runSchedule, runText, scheduleOf, timelineHtml } from 'meldkit/simulate'
import { describe, expect, test } from 'vitest'
import { endOf, operationText } from '../../../src/lab/check/history'
import { entryWords, momentText, plainWords } from '../../../src/lab/simulate/trace-text'
import { slow } from '../../support/depth'
import { abdScenario } from './fixtures/abd'
import { longRun, lostUpdate } from './support/runs'

function runWith(kind: FaultKind, seed: number): Run {
  const scenario = { ...abdScenario(), faults: [kind, 'retry', 'abandon'] as const, durationMs: 100, settleSteps: 300 }
  return runSchedule(scenario, scheduleOf(scenario, seed), { trace: true })
}

function parse(html: string) {
  const { document } = new Window()
  document.write(html)
  return document
}

type Drawn = { getAttribute(name: string): string | null } | null
const numberAt = (element: Drawn, name: string): number => Number(element?.getAttribute(name) ?? Number.NaN)
const numbersIn = (text: string | null): number[] => (text?.match(/-?[\d.]+/g) ?? []).map(Number)
const ascending = (numbers: readonly number[]): number[] => numbers.toSorted((a, b) => a - b)
const historyPage = ({ history }: Run): string => historyHtml(history, checkLinearizable(registerModel(), history))

test.each([timelineHtml, runText, historyPage])(
  'a seed always gives the same output, and another does not: %$',
  slow,
  show => {
    expect(show(runWith('loss', 1))).toBe(show(runWith('loss', 1)))
    expect(show(runWith('loss', 2))).not.toBe(show(runWith('loss', 1)))
  },
)

describe('a run written by hand', () => checkRendering(() => lostUpdate))
describe('a run without its start', () => checkTimelines(() => ({ ...lostUpdate, trace: lostUpdate.trace.slice(20) })))
describe('a run on several sheets', () => checkTimelines(() => longRun(300)))
for (const [seed, kind] of (Object.keys(faultKinds) as FaultKind[]).entries())
  describe(`a run with ${kind}`, slow, () => checkRendering(() => runWith(kind, seed)))

function checkRendering(make: () => Run): void {
  checkTimelines(make)
  test('the history has a bar for each operation, in its lane and in the order of time', () => checkBars(make()))
}

function checkTimelines(make: () => Run): void {
  test('the page has its sheets in a stack, and arrows, bars and labels in their lanes', slow, () => {
    const run = make()
    const html = timelineHtml(run)
    expect(html.match(/<svg class="sheet".*<\/svg>/s)?.[0]).not.toMatch(/NaN|undefined|Infinity|\[object/)
    const page = timelinePage(html)
    checkSheets(page)
    checkArrows(run, page)
    checkOperations(run, page)
    checkLabels(run, page)
  })

  test('the text has requests in the columns of their clients, and a line for each fault', slow, () =>
    checkText(make()),
  )
}

type TimelinePage = ReturnType<typeof timelinePage>

function timelinePage(html: string) {
  const document = parse(html)
  const { rows, lanes } = JSON.parse(document.querySelector('#data')!.textContent) as Record<'rows' | 'lanes', number[]>
  const heads = [...document.querySelectorAll('.heads span')].map(head => head.textContent.split(' → '))
  return {
    rows,
    all: (selector: string) => [...document.querySelectorAll(selector)],
    xOf: (name: string) => lanes[heads.findIndex(names => names.includes(name))]!,
  }
}

function checkSheets({ rows, all }: TimelinePage): void {
  let bottom = 0
  for (const sheet of all('.sheet')) {
    const [width, height] = [numberAt(sheet, 'width'), numberAt(sheet, 'height')]
    expect(sheet.getAttribute('viewBox')).toBe(`0 ${bottom} ${width} ${height}`)
    bottom += height
  }
  expect(rows).toEqual(ascending(rows))
  expect(bottom).toBeGreaterThan(rows.at(-1)!)
}

function checkArrows({ trace }: Run, { rows, all, xOf }: TimelinePage): void {
  const groups = new Map(all('.sheet .m').map(group => [group.id, group]))
  for (const { message, node, to } of trace.filter(entry => entry.kind === 'send')) {
    const group = groups.get(`m${message}`)!
    expect(group.querySelector('title')!.textContent).toContain(`${node} → ${to}`)
    for (const arrow of group.querySelectorAll('.plain, .copy, .late')) {
      const points = numbersIn(arrow.getAttribute('d'))
      const [x, y] = points
      const [tipX, tipY] = points.slice(-2)
      expect(x).toBe(xOf(node!))
      expect(Math.abs(tipX! - xOf(to))).toBeLessThan(10)
      expect(Math.abs(tipX! - x!)).toBeLessThan(Math.abs(xOf(to) - x!) || 10)
      expect(rows.indexOf(y!)).toBeGreaterThanOrEqual(0)
      expect(rows.indexOf(tipY!)).toBeGreaterThan(rows.indexOf(y!))
    }
  }
}

function checkOperations({ trace }: Run, { all, xOf }: TimelinePage): void {
  const ids = trace.flatMap(entry => (entry.kind === 'request' || entry.kind === 'reply' ? [entry.operation] : []))
  expect(all('.sheet .o')).toHaveLength(new Set(ids).size)
  for (const operation of all('.sheet .o')) {
    const [client] = operation.querySelector('title')!.textContent.split(':')
    const bar = operation.querySelector('rect')
    expect(numberAt(bar, 'x') + numberAt(bar, 'width') / 2).toBe(xOf(client!))
    const below = numberAt(operation.querySelector('text'), 'y') - numberAt(bar, 'y')
    expect(below).toBeGreaterThan(0)
    expect(below).toBeLessThanOrEqual(numberAt(bar, 'height'))
  }
}

function checkLabels({ trace }: Run, { all, xOf }: TimelinePage): void {
  const labels = all('.sheet > text').map(text => ({ x: numberAt(text, 'x'), words: text.textContent }))
  const words = all('.sheet')
    .map(sheet => sheet.textContent)
    .join('\n')
  for (const entry of trace) {
    if (entry.kind === 'fault') expect(words).toContain(entryWords(entry))
    if (entry.kind !== 'deliver' && entry.kind !== 'note') continue
    const lane = xOf(entry.node!)
    const beside = labels.filter(({ x }) => x > lane && x < lane + 30).map(({ words }) => words)
    expect(beside.join('\n')).toContain(entryWords(entry))
  }
  const moments = trace.map(({ atUs }) => momentText(atUs))
  const ruler = all('.sheet .time').map(time => moments.indexOf(time.textContent))
  expect(ruler[0]).toBe(0)
  expect(ruler).toEqual(ascending(ruler))
}

function checkText(run: Run): void {
  const lines = runText(run).split('\n')
  const [head, ...table] = lines.slice(lines.indexOf('') + 1)
  expect(lines[0]).toContain(`seed ${run.schedule.seed}`)
  // A long run lacks its middle, and perhaps some lines of the moments next to it.
  const gap = table.findIndex(line => line.includes('lines omitted'))
  const timeOf = (line: string) => run.trace.find(({ atUs }) => line.trimStart().startsWith(momentText(atUs)))!.atUs
  const isOmitted = (atUs: number) => gap >= 0 && timeOf(table[gap - 1]!) <= atUs && atUs <= timeOf(table[gap + 1]!)
  const columns = [...head!.matchAll(/\S+/g)]
  for (const entry of run.trace.filter(({ atUs }) => !isOmitted(atUs))) {
    const moment = momentText(entry.atUs)
    const atMoment = table.filter(line => line.trimStart().startsWith(moment))
    if (entry.kind === 'fault') expect(atMoment.join('\n')).toContain(`-- ${entryWords(entry)}`)
    if (entry.kind !== 'request') continue
    const at = columns.findIndex(([name]) => name.split('.')[0] === entry.client.split('.')[0])
    const cells = atMoment.map(line => line.slice(columns[at]!.index, columns[at + 1]?.index))
    expect(cells.join('\n')).toContain(plainWords(entry.text).slice(0, 8))
  }
}

function checkBars(run: Run): void {
  const document = parse(historyPage(run))
  const names = [...document.querySelectorAll('.names span')]
  const bars = [...document.querySelectorAll('.op')].map(group => {
    const operation = run.history.find(each => operationText(each) === group.querySelector('title')!.textContent)!
    const rect = group.querySelector('rect')
    const left = numberAt(rect, 'x')
    return { group, operation, left, right: left + numberAt(rect, 'width'), top: numberAt(rect, 'y') }
  })
  expect(new Set(bars.map(({ operation }) => operation))).toEqual(new Set(run.history))
  for (const { group, operation, left, right, top } of bars) {
    const name = names.findLast(each => numbersIn(each.getAttribute('style'))[0]! <= top)
    expect(name?.textContent).toBe(operation.process)
    const label = group.lastElementChild!
    expect(label.textContent).toContain(operation.name)
    const pins = [...group.querySelectorAll('.pin')].map(pin => numbersIn(pin.getAttribute('d'))[0]!)
    for (const x of [numberAt(label, 'x'), ...pins]) expect([left, x, right]).toEqual(ascending([left, x, right]))
    expect(bars.map(other => right < other.left)).toEqual(bars.map(other => endOf(operation) < other.operation.call))
    expect(right).toBeLessThan(numberAt(document.querySelector('.scroll svg'), 'width'))
  }
}
