// The page of a history: well-formed, self-contained, and it marks what the verdict names.

import { Window } from 'happy-dom'
import { type History, historyHtml, type Operation, type Verdict } from 'meldkit/check'
import { describe, expect, test } from 'vitest'
import { historyLayout, historySvg, verdictHtml } from '../../../src/lab/check/history-html'
import { durationText, numberText } from '../../../src/lab/check/report-text'
import { slow } from '../../support/depth'
import { hostileTexts, outsideReferences, tagProblems } from '../../support/html'

const base = { key: 'x', outcome: 'ok' } as const
const history: History = [
  { ...base, process: 'alice', name: 'write', input: 1, call: 10, return: 42 },
  { ...base, process: 'bob', name: 'write', input: 2, outcome: 'unknown', call: 12 },
  { ...base, process: 'carol', name: 'read', output: 2, call: 44, return: 50 },
  { ...base, process: 'alice', name: 'read', output: 1, call: 52, return: 60 },
  { ...base, process: 'dave', name: 'cas', input: [1, 3], outcome: 'failed', call: 20, return: 80 },
]
const violation = violationOf([history[0]!, history[2]!, history[3]!])

function violationOf(operations: History): Verdict {
  const rest = { steps: 7, anomaly: 'stale read', explanation: 'alice reads the older value.' }
  return { kind: 'violation', guarantee: 'linearizability', operations, ...rest }
}

const ok = (order?: History): Verdict => ({
  kind: 'ok',
  guarantee: 'linearizability',
  steps: 3,
  ...(order && { order }),
})

function parse(html: string) {
  const { document } = new Window()
  document.write(html)
  return document
}

describe('the page', () => {
  const verdicts: readonly [string, Verdict][] = [
    ['a violation', violation],
    ['a history that is fine', ok()],
    ['an order', ok([history[0]!, history[1]!, history[2]!])],
    ['a check that gave up', { kind: 'unknown', guarantee: 'linearizability', steps: 9, reason: 'Too many steps.' }],
  ]

  test.each(verdicts)('is well-formed, self-contained and deterministic: %s', (_, verdict) => {
    const html = historyHtml(history, verdict)
    expect(tagProblems(html)).toEqual([])
    expect(outsideReferences(html)).toEqual([])
    expect(historyHtml([...history].reverse(), verdict)).toBe(html)
    expect(parse(html).querySelectorAll('.op').length).toBe(history.length)
  })

  test('renders an empty history', () => {
    expect(tagProblems(historyHtml([], ok()))).toEqual([])
  })

  test('shows the explanation and numbers only the violating operations', () => {
    const document = parse(historyHtml(history, violation))
    const titles = [...document.querySelectorAll('.op.bad')].map(op => op.querySelector('title')!.textContent)
    expect(titles.sort()).toEqual([
      'alice: read x → 1 (52 to 60)',
      'alice: write x 1 (10 to 42)',
      'carol: read x → 2 (44 to 50)',
    ])
    expect(document.querySelector('.intro p:nth-of-type(2)')!.textContent).toBe('alice reads the older value.')
    expect([...document.querySelectorAll('.intro li')].map(item => item.textContent)).toEqual([
      '1alice: write x 1 (10 to 42)',
      '2carol: read x → 2 (44 to 50)',
      '3alice: read x → 1 (52 to 60)',
    ])
  })

  test('draws unknown and failed operations differently', () => {
    const document = parse(historyHtml(history, violation))
    expect(document.querySelector('.op.open title')!.textContent).toContain('bob')
    expect(document.querySelector('.op.failed title')!.textContent).toContain('dave')
  })

  test('hostile names and values stay text', slow, () => {
    const hostile = hostileTexts.map(
      (text, at): Operation => ({
        ...base,
        process: text,
        key: text,
        name: text,
        input: text,
        output: { [text]: text },
        call: at,
        return: at + 3,
      }),
    )
    for (const verdict of [violationOf(hostile), ok(hostile)]) {
      const html = historyHtml(hostile, { ...verdict, guarantee: hostileTexts[0] })
      expect(tagProblems(html)).toEqual([])
      expect(parse(html).querySelectorAll('script').length).toBe(1)
      expect(parse(html).querySelectorAll('img, b').length).toBe(0)
      expect(parse(html).querySelectorAll('.op').length).toBe(hostile.length)
    }
  })
})

describe('the layout', () => {
  test('bars preserve the order and overlap of operations', () => {
    const { bars } = historyLayout(history, violation)
    for (const a of bars) {
      for (const b of bars) {
        const before = a.operation.return !== undefined && a.operation.return < b.operation.call
        expect(a.end < b.x).toBe(before)
      }
    }
  })

  test('an order shows where each operation takes effect, inside its bar and in that order', () => {
    const order = [history[0]!, history[1]!, history[2]!]
    const bars = historyLayout(history.slice(0, 3), ok(order)).bars
    const byPlace = [...bars].sort((a, b) => a.rank - b.rank)
    expect(byPlace.map(bar => bar.operation)).toEqual(order)
    for (const [at, bar] of byPlace.entries()) {
      expect(bar.point!).toBeGreaterThan(byPlace[at - 1]?.point ?? 0)
      expect(bar.x < bar.point! && bar.point! <= bar.end).toBe(true)
    }
  })

  test('an order that does not keep to real time has numbers and no pins', () => {
    const bars = historyLayout(history.slice(0, 3), ok([history[2]!, history[0]!])).bars
    expect(bars.map(({ rank: place, point }) => [place, point])).toEqual([
      [2, undefined],
      [0, undefined],
      [1, undefined],
    ])
  })

  test('a long history is cropped around the violation, with a note', slow, () => {
    const long = Array.from({ length: 10_000 }, (_, at): Operation => {
      return {
        ...base,
        process: `p${at % 9}`,
        key: `k${at % 4}`,
        name: 'write',
        input: at,
        call: at * 10,
        return: at * 10 + 50,
      }
    })
    const html = historyHtml(long, violationOf([long[4000]!, long[4004]!]))
    const document = parse(html)
    expect(document.querySelectorAll('.op').length).toBe(240)
    expect(document.querySelectorAll('.op.bad').length).toBe(2)
    expect(document.querySelector('.intro .note')!.textContent).toContain('240 of 10,000 operations are drawn')
    expect(document.querySelector('.intro .note')!.textContent).toContain('7,500 operations on other keys')
    expect(html.length).toBeLessThan(240 * 600 + 12_000)
  })
})

describe('the selection', () => {
  const writes = (length: number, keys = 1) =>
    Array.from(
      { length },
      (_, call): Operation => ({ ...base, process: 'p', key: `k${call % keys}`, name: 'write', call, return: call }),
    )
  const selected = (all: History, ...marked: number[]) => {
    const { bars, note } = historyLayout(all, marked.length === 0 ? ok() : violationOf(marked.map(at => all[at]!)))
    return { calls: [bars[0]?.operation.call, bars.at(-1)?.operation.call, bars.length], note }
  }

  test('has the first operations if there is no violation', () => {
    expect(selected(writes(241, 2))).toEqual({
      calls: [0, 239, 240],
      note: expect.stringMatching(/240 of 241 .*first\.$/),
    })
  })

  test('has as many operations before the violation as after it', () => {
    expect(selected(writes(300), 140, 159)).toEqual({
      calls: [30, 269, 240],
      note: expect.stringMatching(/time\. Not drawn: 60 operations further[^:]*$/),
    })
  })

  test('omits other keys only above 60 operations', () => {
    expect(selected(writes(60, 2), 0)).toEqual({ calls: [0, 59, 60], note: '' })
    expect(selected(writes(61, 2), 0)).toEqual({
      calls: [0, 60, 31],
      note: expect.stringMatching(/30 operations on other keys\.$/),
    })
  })

  test('lists twelve operations of a violation, with links on request', () => {
    const html = (length: number, hasLinks?: boolean) => verdictHtml(violationOf(writes(length)), hasLinks)
    expect(html(12)).not.toMatch(/more|href/)
    expect(html(13, true)).toMatch(/#bad1".*#bad12"[^#]*And 1 more/s)
  })
})

describe('the diagram', () => {
  const numbersOf = (svg: string, pattern: RegExp) =>
    [...svg.matchAll(pattern)].map(([, ...numbers]) => numbers.map(Number))

  test('labels keys only if there are several, and leaves room for each label and for fading out', () => {
    const [first, open] = history as [Operation, Operation]
    const barOf = (...some: History) => historyLayout(some, ok()).bars[0]!
    expect([barOf(first).label, barOf(first, { ...open, key: 'y' }).label]).toEqual(['write 1', 'write x 1'])
    const spare = ({ x, end, label }: ReturnType<typeof barOf>) => end - x - label.length * 6.7
    expect([spare(barOf(first)) >= 36, spare(barOf(open)) >= 66]).toEqual([true, true])
    const { bars, width } = historyLayout(history, ok())
    expect(bars.find(bar => bar.open)?.end).toBe(width - 12)
  })

  test('shades the violation, of an open operation only the start, and links its bars on request', () => {
    const layout = historyLayout(history, violation)
    const [first, open, , , last] = layout.bars
    expect(layout.region).toEqual([first!.x, last!.end])
    expect(historyLayout(history, violationOf([history[1]!])).region).toEqual([open!.x, open!.x + 40])
    expect(numbersOf(historySvg(layout), /"region" x="(\d+)" width="(\d+)"/g)).toEqual([
      [first!.x - 8, last!.end - first!.x + 16],
    ])
    expect(numbersOf(historySvg(layout, true), /href="#bad(\d)"/g)).toEqual([[1], [2], [3]])
    expect(historySvg(layout)).toMatch(/^<div class="history marked">(?!.*href)/s)
    expect(historySvg(historyLayout(history, ok()))).not.toMatch(/marked|region|disc|pin|undefined|false/)
  })

  test('centers each bar, its number and its pin on the track of its process', () => {
    const layout = historyLayout(history.slice(0, 2), ok([history[0]!]))
    const svg = historySvg(layout)
    const [[upper], [lower]] = numbersOf(svg, /M0 (\d+)H/g) as [[number], [number]]
    const { x, point } = layout.bars[0]!
    expect(numbersOf(svg, /top:(\d+)px/g)).toEqual([[upper - 19], [lower - 19]])
    expect(numbersOf(svg, /height:(\d+)px/g)).toEqual([[upper + lower]])
    expect(numbersOf(svg, /<rect x="\d+" y="(\d+)"[^>]*height="(\d+)"/g)).toEqual([
      [upper - 11, 22],
      [lower - 11, 22],
    ])
    expect(numbersOf(svg, /cx="(\d+)" cy="(\d+)"/g)).toEqual([[x + 13, upper]])
    expect(numbersOf(svg, /"pin" d="M(\d+) (\d+)v(\d+)/g)).toEqual([[point, upper - 15, 30]])
    expect(numbersOf(svg, /<text x="(\d+)" y="(\d+)"/g)).toEqual([
      [x + 13, upper + 4],
      [x + 26, upper + 4],
      [layout.bars[1]!.x + 8, lower + 4],
    ])
    expect(svg.match(/url\(#open\)/g)).toHaveLength(1)
  })

  test.each<[Verdict, RegExp, hasPins: boolean]>([
    [ok(), /"good">Linearizability holds/, false],
    [ok([]), /"good">Linearizability holds/, true],
    [violation, /"bad">Violated: stale read/, false],
    [{ kind: 'unknown', guarantee: 'x', steps: 0, reason: 'Too long.' }, /gave up<.*<p>Too long/s, false],
  ])('has a heading for its verdict, and explains pins only for an order: %#', (verdict, heading, hasPins) => {
    const html = historyHtml([], verdict)
    expect([heading.test(html), html.includes('A pin'), /NaN|undefined/.test(html)]).toEqual([true, hasPins, false])
  })
})

test('durations and numbers are short', () => {
  expect([0, 999, 1000, 12_345, 1_234_567, 172_800_000_000].map(durationText)).toEqual([
    ...['0 µs', '999 µs', '1 ms', '12.3 ms', '1.23 s', '2 days'],
  ])
  expect([0, 999, 1000, 1234567].map(numberText)).toEqual(['0', '999', '1,000', '1,234,567'])
})
