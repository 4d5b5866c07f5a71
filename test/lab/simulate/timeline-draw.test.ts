// The geometry of single pieces of a timeline: where lines start and end, and that a piece spans all that it draws.

import { describe, expect, test } from 'vitest'
import {
  diamondSvg,
  messagePiece,
  operationPiece,
  type Piece,
  stretchPiece,
} from '../../../src/lab/simulate/timeline-draw'
import type { ClientOperation, Copy } from '../../../src/lab/simulate/timeline-items'
import type { Layout, Row } from '../../../src/lab/simulate/timeline-layout'

const xs = { c1: 200, n1: 500, n2: 900 }
const laneOf = (name: string) => Object.keys(xs).indexOf(name)
const layout = {
  lanes: Object.entries(xs).map(([name, x]) => ({ names: [name], x, characters: 30 })),
  ofNode: laneOf,
  ofClient: laneOf,
} as unknown as Layout
const row = (y: number) => ({ y, atUs: y * 1000 }) as Row

type Point = readonly [x: number, y: number]

/** Returns the points of each stroke of each path. */
function strokes(svg: string): Point[][] {
  const all: Point[][] = []
  let [x, y] = [0, 0]
  for (const [, d] of svg.matchAll(/ d="([^"]*)"/g))
    for (const [, command, text] of d!.matchAll(/([MLCml])([^MLCmlz]*)/g)) {
      const numbers = text!.split(' ').map(Number)
      if (/m/i.test(command!)) all.push([])
      for (let at = 0; at < numbers.length; at += 2) {
        const isRelative = /[ml]/.test(command!)
        x = numbers[at]! + (isRelative ? x : 0)
        y = numbers[at + 1]! + (isRelative ? y : 0)
        all.at(-1)!.push([x, y])
      }
    }
  return all
}

const labels = (svg: string) =>
  Array.from(svg.matchAll(/<text[^>]* x="(.*?)" y="(.*?)">(.*?)</g), ([, x, y, text]) => ({ x: +x!, y: +y!, text }))
const boxes = (svg: string) =>
  Array.from(
    svg.matchAll(/<rect[^>]* x="(.*?)" y="(.*?)" width="(.*?)" height="(.*?)"/g),
    ([, x, y, width, height]) => ({
      left: +x!,
      right: +x! + +width!,
      top: +y!,
      bottom: +y! + +height!,
    }),
  )
const titleOf = ({ svg }: Piece) => /<title>(.*)<\/title>/s.exec(svg)![1]

/** Expects numbers that increase strictly. */
const expectRising = (...numbers: number[]) =>
  expect(
    numbers.filter((each, at) => at > 0 && !(each > numbers[at - 1]!)),
    numbers.join(' < '),
  ).toEqual([])

describe.each([
  ['n1', 'n2'],
  ['n2', 'n1'],
] as const)('a message from %s to %s', (from, to) => {
  /** The distance from the sender towards the receiver, which is 400 away. */
  const along = (x: number) => (x - xs[from]) * Math.sign(xs[to] - xs[from]) + 0
  function drawn(sentY: number | undefined, ...copies: Copy[]) {
    const piece = messagePiece(layout, { number: 7, text: '', from, to, copies, ...(sentY && { sent: row(sentY) }) })
    const lines = strokes(piece.svg).map(points => points.map(([x, y]): Point => [along(x), y]))
    for (const y of [...lines.flat().map(([, y]) => y), ...labels(piece.svg).map(({ y }) => y)])
      expectRising(piece.top, y, piece.bottom)
    return { lines, labels: labels(piece.svg) }
  }

  test('is one arrow from the sender to just before the receiver', () => {
    const { lines, labels } = drawn(100, { fate: 'plain', row: row(400) })
    expect([lines, labels]).toEqual([
      [
        [
          [0, 100],
          [expect.any(Number), 400],
        ],
      ],
      [],
    ])
    expectRising(390, lines[0]![1]![0], 400)
  })

  test('is a stub towards the receiver while it is in transit', () => {
    const [start, end] = drawn(100).lines[0]!
    expect(start).toEqual([0, 100])
    expectRising(0, end![0], 100)
  })

  test.each([100, undefined])('has only its labeled ends if it is long or its send is cropped: %s', sentY => {
    const { lines, labels } = drawn(sentY, { fate: 'late', row: row(2000) })
    const [[fromX, fromY], [tipX, tipY]] = lines.at(-1) as [Point, Point]
    expect([lines.length, tipY, labels.map(({ text }) => text)]).toEqual(
      sentY ? [2, 2000, ['#7', '#7']] : [1, 2000, ['#7']],
    )
    expectRising(300, along(labels.at(-1)!.x), fromX, tipX, 400)
    expectRising(1950, fromY, tipY)
    // Text runs to the right, so it needs room only on the left of a line.
    const room = (label: { x: number }, end: number) => Math.abs(along(label.x) - end) > 15
    expect(room(labels.at(-1)!, fromX)).toBe(to === 'n2')
    if (sentY === undefined) return
    const [stubX, stubY] = lines[0]![1]!
    expectRising(lines[0]![0]![0], stubX, along(labels[0]!.x), 100)
    expectRising(100, stubY, labels[0]!.y, 150)
    expect(room(labels[0]!, stubX)).toBe(to === 'n1')
  })

  describe.each(['lost', 'damaged'] as const)('that is %s', fate => {
    test.each([
      ['the sender if it is dropped at once', 100, 0],
      ['the receiver if it is dropped there', 400, 300],
      ['the receiver after a long time', 2000, 300],
    ])('ends in a cross near %s', (_, dropY, least) => {
      const [line, down, up] = drawn(100, { fate, row: row(dropY), why: 'cut' }).lines as [Point[], Point[], Point[]]
      const [x, y] = line.at(-1)!
      for (const [a, b] of [down, up]) expect([(a![0] + b![0]) / 2, (a![1] + b![1]) / 2]).toEqual([x, y])
      expectRising(least, x, least + 100)
      expectRising(...line.map(([each]) => each))
      expectRising(line[0]![1], y)
      expect([line.length > 2, String(line[0]) === '0,100']).toEqual([fate === 'damaged', dropY < 2000])
      if (dropY > 100) expect(y).toBe(dropY)
    })
  })
})

test('a message to its own sender loops on the left', () => {
  const message = { number: 1, text: '', from: 'n1', to: 'n1', sent: row(100) }
  const [points] = strokes(messagePiece(layout, { ...message, copies: [{ fate: 'plain', row: row(140) }] }).svg)
  expect([points![0], points!.at(-1)![1]]).toEqual([[xs.n1, 100], 140])
  expectRising(...points!.map(([, y]) => y))
  for (const [x] of points!.slice(1)) expectRising(xs.n1 - 50, x, xs.n1)
})

test('the tooltip of a message has its content and the fate of each copy', () => {
  const message = { number: 7, text: '"hi"', from: 'n1', to: 'n2', sent: row(100) }
  const fates = ['plain', 'copy', 'late'] as const
  const copies: Copy[] = [
    ...fates.map((fate, at) => ({ fate, row: row(120 + at) })),
    { fate: 'lost', row: row(130), why: 'cut' },
  ]
  expect(titleOf(messagePiece(layout, { ...message, copies }))).toMatch(
    /^#7 n1 → n2: hi\narrives after 20.*\nanother copy after 21.*\nlate after 22.*\nlost: cut$/,
  )
  expect(titleOf(messagePiece(layout, { ...message, text: '', copies: [] }))).toMatch(/n2\n.*in transit/)
})

describe('an operation', () => {
  const attempts = [
    { node: 'n1', sent: row(100) },
    { node: 'n2', sent: row(200), arrived: row(220) },
  ]
  const open: ClientOperation = { id: '1', client: 'c1', text: 'read', illegal: 0, attempts, answers: [] }
  const answers = [
    { node: 'n2', sent: row(240) },
    { node: 'n2', sent: row(260), arrived: row(300) },
  ]
  const done = { ...open, answers, reply: { text: '3', row: row(300) } }
  const drawn = (operation: ClientOperation) => operationPiece(layout, operation, 4, 500)!

  test('is a bar from its call to its reply, with a label for each', () => {
    const piece = drawn(done)
    const [bar, ...others] = boxes(piece.svg)
    expect([piece.id, others, bar!.left + bar!.right, bar!.top + bar!.bottom]).toEqual(['o4', [], 2 * xs.c1, 400])
    expectRising(50, piece.top, bar!.top, 100, 300, bar!.bottom, piece.bottom, 350)
    expect(labels(piece.svg).map(({ text }) => text)).toEqual(['read', 'retries', '→ 3'])
    labels(piece.svg).forEach(({ x, y }, at) => {
      expectRising(bar!.right, x)
      expectRising(100 * (at + 1), y, 100 * (at + 1) + 10)
    })
    expect(titleOf(piece)).toBe('c1: read\n→ 3')
  })

  test('has a line for each request and answer, which is a stub if it never arrives', () => {
    const [lostAsk, ask, lostAnswer, answer] = strokes(drawn(done).svg) as [Point, Point][]
    expectRising(xs.c1, lostAsk![0][0], lostAsk![1][0], xs.c1 + 100)
    expectRising(xs.c1, ask![0][0], xs.c1 + 10, xs.n2 - 10, ask![1][0], xs.n2)
    expectRising(xs.n2 - 100, lostAnswer![1][0], lostAnswer![0][0])
    expectRising(xs.c1, answer![1][0], xs.c1 + 10)
    expect([ask![0][1], ask![1][1], answer![0], answer![1][1]]).toEqual([200, 220, [xs.n2, 260], 300])
  })

  test('without a reply, fades out until shortly before the next one', () => {
    const piece = drawn(open)
    const [bar, tail] = boxes(piece.svg)
    expect(tail).toMatchObject({ left: bar!.left, right: bar!.right, top: bar!.bottom })
    expectRising(450, tail!.bottom, 500)
    expectRising(450, piece.bottom, 500)
  })

  test('has its number if it is part of the violation', () => {
    const { id, svg } = drawn({ ...done, illegal: 2 })
    expect([id, labels(svg).at(-1)]).toMatchObject(['bad2', { x: xs.c1, text: '2' }])
    expectRising(100, labels(svg).at(-1)!.y, 109)
  })

  test('is left out with its client, and a line with its node', () => {
    expect(operationPiece(layout, { ...open, client: 'c9' }, 1, 500)).toBeUndefined()
    expect(strokes(drawn({ ...open, attempts: [{ node: 'n9', sent: row(100) }] }).svg)).toEqual([])
  })
})

test('a fault covers its lane, and walls stand side by side on its left', () => {
  const [strip, first, second] = [{}, { wall: 0 }, { wall: 1 }].map(more => {
    const piece = stretchPiece(layout, { look: 'down' as never, lane: 1, top: 100, bottom: 200, text: '', ...more }, 1)
    const [box] = boxes(piece.svg)
    expect(box).toMatchObject({ top: piece.top, bottom: piece.bottom })
    return box!
  })
  expect([strip!.left + strip!.right, strip!.top, strip!.bottom]).toEqual([2 * xs.n1, 100, 200])
  expectRising(second!.left, second!.right, first!.left, first!.right, strip!.left)
  expectRising(200, first!.bottom, 220)
  const [left, , right] = strokes(diamondSvg(50, 70))[0]!
  expect([left![0] + right![0], left![1]]).toEqual([100, 70])
})
