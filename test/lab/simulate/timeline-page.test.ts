// Timelines of a few entries: their lanes and rows, the items that they show, and the parts of the page.

import { type Problem, type Run, runText, type TraceEntry, timelineHtml } from 'meldkit/simulate'
import { describe, expect, test } from 'vitest'
import { messagesOf, operationsOf, stretchesOf } from '../../../src/lab/simulate/timeline-items'
import { layoutOf, rulerWidth } from '../../../src/lab/simulate/timeline-layout'
import { mapHtml, timelineSvg } from '../../../src/lab/simulate/timeline-svg'
import { entryWords, plainWords } from '../../../src/lab/simulate/trace-text'
import { naming } from '../../support/naming'
import { runOf, schedule, traceOf } from './support/runs'

type Part = Parameters<typeof traceOf>[0][number][1]

/** One row per millisecond. */
const run = (rows: readonly (Part | Part[])[], more: Partial<Run> = {}) =>
  runOf('test', traceOf(rows.map((row, at) => [at, ...(Array.isArray(row) ? row : [row])] as const)), [], more)
const layout = (...given: Parameters<typeof run>) => layoutOf(run(...given))
const note = (text = 'x', node = 'n1') => ({ kind: 'note', node, note: text }) as const
const timer = { kind: 'timer', node: 'n1', timer: 't' } as const
const send = (message: number) => ({ kind: 'send', node: 'n1', to: 'n2', message, text: 'm' }) as const
const deliver = (message: number, text = 'm') => ({ kind: 'deliver', node: 'n2', from: 'n1', message, text }) as const
const drop = (message: number) => ({ kind: 'drop', node: 'n2', from: 'n1', message, why: 'lost' }) as const
const request = (client: string, operation = client, to = 'n1', text = 'q') =>
  ({ kind: 'request', client, to, operation, text }) as const
const reply = (client: string, text = 'a') => ({ kind: 'reply', node: 'n1', client, operation: client, text }) as const
const at = (kind: 'asked' | 'answer', node: string) => ({ kind, node, operation: 'c1' }) as const
const fault = (kind: 'pause' | 'partition' | 'crash', nodes: string[], untilMs: number) =>
  ({ kind: 'fault', fault: kind, nodes, text: '{}', untilUs: untilMs * 1000 }) as const
const power = (kind: 'start' | 'stop', node = 'n1') => ({ kind, node, text: '' }) as const
const calm = { kind: 'calm' } as const
const many = <Item>(length: number, make: (at: number) => Item) => Array.from({ length }, (_, at) => make(at))
const found = (html: string, pattern: RegExp) => [...html.matchAll(pattern)].map(([, ...parts]) => parts.join(' '))

const write = { process: 'c1', key: 'x', name: 'write', input: 1, outcome: 'ok', call: 0, return: 1 } as const
const verdict = {
  kind: 'violation',
  guarantee: 'safety',
  steps: 1,
  anomaly: 'odd',
  operations: [write],
  explanation: 'Because.',
} as const
const violated: Problem = { kind: 'check', text: 'Because.', step: 1, verdict }

describe('lanes', () => {
  const pitches = (...given: Parameters<typeof run>) => {
    const { lanes } = layout(...given)
    return [lanes[1]!.x - lanes[0]!.x, lanes.at(-1)!.x - lanes.at(-2)!.x]
  }
  const asking = (clients: number, length: number) =>
    many(clients, at => request(`c${at}`, '', 'n1', 'q'.repeat(length)))

  test('list clients before nodes, each by number, with one lane per client and one for the load', () => {
    const { lanes, ofClient, ofNode } = layout([
      ...['c10', 'c2', 'c2.2', 'load1', 'load27'].map(client => request(client)),
      reply('c1'),
      note('x', 'n5'),
      { ...drop(1), from: 'n4' },
    ])
    expect(lanes.map(({ names }) => names.join()).join(' ')).toBe('c1 c2,c2.2 c10 load n1 n2 n3 n4 n5')
    expect([ofClient('c2.2'), ofClient('load9'), ofNode('n2'), ofClient('n1'), ofNode('c1')]).toEqual([1, 3, 5, -1, -1])
  })

  test('lie between the time axis and the right edge, with room for their characters', () => {
    const { lanes, width } = layout([request('c1'), request('c2')])
    expect(lanes[0]!.x).toBeGreaterThan(rulerWidth)
    for (const [at, { x, characters }] of lanes.entries()) {
      const spare = (lanes[at + 1]?.x ?? width - 16) - x - characters * 6.65
      expect(spare >= 30 && spare < 39).toBe(true)
    }
  })

  test('of clients grow with their labels, to a lower limit if there are more than four', () => {
    const sizes = [asking(2, 1), asking(2, 15), asking(4, 99), asking(5, 99)]
    expect(sizes.map(rows => pitches(rows)[0])).toEqual([84, 130, 170, 134])
    expect(layout(asking(2, 15)).lanes[0]?.characters).toBe(15)
    expect(layout([request('c1'), reply('c1', 'a'.repeat(15)), deliver(1, 'm'.repeat(99))]).lanes[0]?.characters).toBe(
      15,
    )
  })

  test('of a renamed client have room for its name too', () => {
    const [lane] = layout(['c1', 'c1.2'].map(client => request(client, client, 'n1', 'q'.repeat(10)))).lanes
    expect(lane?.characters).toBe('c1.2: '.length + 10)
  })

  test('of nodes grow with their messages, as far as the window allows', () => {
    const pitch = (length: number, nodes: number, clients = 0) =>
      pitches([deliver(1, 'm'.repeat(length)), ...asking(clients, 99)], { schedule: { ...schedule, nodes } })[1]
    expect([pitch(1, 3), pitch(99, 3), pitch(99, 4, 2), pitch(99, 16)]).toEqual([
      170,
      300,
      (1320 - rulerWidth - 2 * 170) / 4,
      164,
    ])
    expect(layout([deliver(1, 'm'.repeat(30))]).lanes[0]?.characters).toBe(30)
  })
})

describe('rows', () => {
  test('hold the entries of one step at one time', () => {
    const trace = [
      [1, 1],
      [1, 1],
      [2, 1],
      [2, 2],
    ].map(([step, atUs]) => ({ ...note(), step, atUs }) as TraceEntry)
    expect(layoutOf(runOf('test', trace, [])).rows.map(({ entries }) => entries.length)).toEqual([2, 1, 1])
  })

  test('follow each other without gaps, and are compact if they have only timers and disk writes', () => {
    const disk = (['persist', 'persisted'] as const).map(kind => ({ kind, node: 'n1', token: 1, text: '' }))
    const { rows, height } = layout([note(), timer, ...disk, [timer, note()], note()])
    const heights = rows.slice(1).map((row, at) => row.top - rows[at]!.top)
    expect(heights).toEqual([21, 9, 9, 9, 21])
    expect(rows.slice(0, -1).map(({ y, top }) => 2 * (y - top))).toEqual(heights)
    expect(height).toBeGreaterThan(rows.at(-1)!.top + 21)
  })

  test('a long idle period gets a line of its own between two rows, and the time after it', () => {
    const drawn = layoutOf(runOf('test', traceOf([...many(12, at => [at, note()] as const), [500, note()]]), []))
    const [before, after] = drawn.rows.slice(-2).map(({ y }) => y) as [number, number]
    const svg = timelineSvg(drawn, [], [])
    const line = Number(found(svg, /"silence" d="M0 ([\d.]+)/g))
    expect([line - before > 21, after - line > 21]).toEqual([true, true])
    expect(found(svg, /y="([\d.]+)">(489 ms)/g)).toEqual([`${line + 4} 489 ms`])
    expect(found(svg, /"time".*?>([\d.]+)/g)).toEqual(['0.00', '3.00', '6.00', '9.00', '500.00'])
  })
})

describe('items', () => {
  test('the first copy that arrives is no duplicate, and a message without its send has both ends', () => {
    const [message] = messagesOf(layout([drop(1), deliver(1), deliver(1)]))
    expect(message).toMatchObject({
      from: 'n1',
      to: 'n2',
      text: '',
      copies: ['lost', 'plain', 'copy'].map(fate => ({ fate })),
    })
    expect(messagesOf(layout([send(1)]))).toMatchObject([{ from: 'n1', to: 'n2', text: 'm', sent: { index: 0 } }])
  })

  test('each arrival belongs to the oldest request or answer in transit of that node', () => {
    const retries = [request('c1', 'c1', 'n2'), request('c1', 'c1', 'n1', 'again'), request('c1')]
    const answers = [at('answer', 'n2'), at('answer', 'n1'), at('answer', 'n1'), reply('c1', 'first'), reply('c1')]
    const [operation] = operationsOf(layout([...retries, at('asked', 'n1'), at('asked', 'n1'), ...answers]))
    const transfers = [...operation!.attempts, ...operation!.answers]
    expect(transfers.map(({ node, sent, arrived }) => `${node} ${sent.index}>${arrived?.index ?? ''}`)).toEqual([
      ...['n2 0>', 'n1 1>3', 'n1 2>4'],
      ...['n2 5>', 'n1 6>8', 'n1 7>9'],
    ])
    expect(operation).toMatchObject({ client: 'c1', text: 'q', reply: { text: 'first' }, illegal: 0 })
  })

  test('an operation is labeled as in the history, with its key only if there are several', () => {
    const other = { ...write, process: 'c2', key: 'y' }
    const labels = [[write], [write, other]].map(history => operationsOf(layout([request('c1')], { history }))[0]?.text)
    expect(labels).toEqual(['write 1', 'write x 1'])
  })

  const spans = (rows: readonly Part[]) => {
    const drawn = layout(rows)
    const rowAt = (y: number) => drawn.rows.findIndex(row => row.y === y)
    return stretchesOf(drawn).map(({ look, lane, top, bottom }) => `${look} ${lane}: ${rowAt(top)}-${rowAt(bottom)}`)
  }

  test.each<[string, Part[], string[]]>([
    ['a pause ends at its last row', [fault('pause', ['n2'], 2), note(), note(), note()], ['pause 1: 0-2']],
    ['all faults end in the calm', [fault('pause', ['n1'], 9), calm, note()], ['pause 0: 0-1']],
    ['a fault of a missing node is left out', [fault('pause', ['n9'], 9)], []],
    [
      'a crash shows as down time only',
      [fault('crash', ['n1'], 9), power('stop'), power('stop'), power('start'), note()],
      ['down 0: 1-3'],
    ],
    [
      'a node is down again after each stop',
      [power('start'), power('stop'), power('start'), power('stop'), note(), note()],
      ['down 0: 1-2', 'down 0: 3-5'],
    ],
    [
      'faults are sorted by their start',
      [fault('pause', ['n1'], 9), power('stop', 'n2')],
      ['pause 0: 0-1', 'down 1: 1-1'],
    ],
    ['walls surround a side', [fault('partition', ['n2'], 9)], ['cut 1: 0-0', 'cut 2: 0-0']],
    ['a wall separates the first node', [request('c1'), fault('partition', ['n1'], 9)], ['cut 2: 1-1']],
    ['a fault without a side has all walls', [fault('partition', [], 9)], ['cut 1: 0-0', 'cut 2: 0-0']],
    ['a fault of all nodes has all walls', [fault('partition', ['n1', 'n2', 'n3'], 9)], ['cut 1: 0-0', 'cut 2: 0-0']],
    ['a bridge is on neither side', [{ ...fault('partition', ['n1'], 9), text: '{"over":"n2"}' }], ['cut 2: 0-0']],
  ])('%s', (_, rows, expected) => {
    expect(spans(rows)).toEqual(expected)
  })

  test('walls of different lanes take the same slot', () => {
    const walls = stretchesOf(layout([fault('partition', ['n1'], 9), fault('partition', ['n3'], 9)]))
    expect(walls.map(({ wall }) => wall)).toEqual([0, 0])
  })
})

describe('the picture', () => {
  const picture = (...given: Parameters<typeof run>) => {
    const drawn = layout(...given)
    const svg = timelineSvg(drawn, messagesOf(drawn), operationsOf(drawn))
    return { ...drawn, svg, xs: drawn.lanes.map(({ x }) => x), ys: drawn.rows.map(({ y }) => y) }
  }
  const labelsOf = (...row: Part[]) => found(picture([row]).svg, /<text x="\d+" y="[\d.]+">(.*?)<\/text>/gs)

  test('is a stack of sheets, which repeat an arrow that crosses their edge', () => {
    const { svg, width, height, rows } = picture([
      send(1),
      deliver(1),
      ...many(63, () => note()),
      send(2),
      note(),
      deliver(2),
    ])
    const edge = rows.find(({ top }) => top >= 1400)!.top
    expect(found(svg, /viewBox="(.*?)"/g)).toEqual([`0 0 ${width} ${edge}`, `0 ${edge} ${width} ${height - edge}`])
    const sheets = svg.split('</svg>').map(sheet => found(sheet, /(id|href)="#?(m\d)"/g))
    expect(sheets).toEqual([['id m1', 'id m2'], ['href m2'], []])
  })

  test('has a bead for each step of a node, and a tick for a timer', () => {
    const { svg, xs, ys } = picture([[note(), send(1)], drop(1), reply('c1'), timer, calm, deliver(1)])
    expect(found(svg, /"bead" d="(.*?)"/g)).toEqual([`M${xs[1]} ${ys[0]}h0M${xs[2]} ${ys[5]}h0`])
    expect(found(svg, /"sign" d="(.*?)"><title>(.*?)</g)).toEqual([`M${xs[1]! - 5} ${ys[3]}h10 timer t`])
  })

  test('puts a label right of its node and level with its time, and a fault on its first node', () => {
    const { svg, xs, ys } = picture([
      fault('crash', ['n3', 'n2'], 9),
      note('x', 'n2'),
      { kind: 'members', members: [] },
    ])
    const labels = [2, 1, 0].map((lane, row) => `${xs[lane]! + 15} ${ys[row]! + 4}`)
    expect(found(svg, /<text x="(\d+)" y="([\d.]+)"/g)).toEqual(labels)
    expect(found(svg, /"time" x="(\d+)" y="([\d.]+)"/g)).toEqual([`${rulerWidth - 20} ${ys[0]! + 4}`])
    expect(found(svg, /"diamond" d="M(\d+) ([\d.]+)/g)).toEqual([`${xs[2]! - 7} ${ys[0]}`])
  })

  test('orders the labels of a step by importance, and has none for arrows', () => {
    expect(labelsOf(note('x', 'n2'), deliver(1), power('stop', 'n2'))).toEqual([
      '<tspan class="fault">stops</tspan> · m<tspan class="noted"> · x</tspan>',
    ])
    expect(labelsOf(timer, note(), send(1))).toEqual([
      '<tspan class="noted">x</tspan><tspan class="soft"> · timer t</tspan>',
    ])
    expect(labelsOf(send(1))).toEqual([])
  })

  test('cuts labels at the next lane, and then has the whole text as a tooltip', () => {
    const { characters } = layout([]).lanes[0]!
    const label = (length: number, ...more: Part[]) => labelsOf(note('x'.repeat(length)), ...more).join()
    expect(label(characters)).not.toMatch(/…|<title/)
    expect(label(characters + 1)).toMatch(naming(`<title>${'x'.repeat(characters + 1)}<`, 'x…'))
    expect([4, 3].map(room => label(characters - room, timer).includes('"soft"'))).toEqual([true, false])
  })

  test('fades an unanswered operation out before the next request of its client', () => {
    const { svg, ys, height } = picture([request('c1', '1'), request('c2'), note(), note(), request('c1', '2')])
    const ends = [...svg.matchAll(/"tail" x="\d+" y="([\d.]+)" width="12" height="([\d.]+)"/g)].map(
      ([, y, tall]) => Number(y) + Number(tall),
    )
    expect(ends).toEqual([ys[4]! - 16, height - 16, height - 16])
    expect(found(svg, /id="(o\d)"/g)).toEqual(['o1', 'o2', 'o3'])
  })

  test('has a line at the calm with its text above, and one under the problem with its text below', () => {
    const { svg, ys, width } = picture([calm, note()], { problem: { kind: 'always', text: 'w'.repeat(999), step: 2 } })
    expect(found(svg, /"banner (\w+)".*?d="M(\d+) ([\d.]+)H(\d+)"\/><text x="(\d+)" y="([\d.]+)"/g)).toEqual([
      `good ${rulerWidth - 12} ${ys[0]} ${width} ${rulerWidth + 26} ${ys[0]! - 6}`,
      `bad ${rulerWidth - 12} ${ys[1]! + 11} ${width} ${rulerWidth + 26} ${ys[1]! + 27}`,
    ])
    expect(found(svg, />(problem: w+…)</g).join().length * 7.8).toBeLessThanOrEqual(width - rulerWidth)
  })

  test('has an overview of the faults, the calm and the violation', () => {
    const drawn = layout([request('c1'), request('c2'), fault('pause', ['n1'], 9), calm], { problem: violated })
    const [first, , third, fourth] = drawn.rows.map(({ y }) => y) as [number, number, number, number]
    const percent = (y: number) => `${((100 * y) / drawn.height).toFixed(2)}%`
    expect(found(mapHtml(drawn, operationsOf(drawn)), /<[ai] \w+="(.*?)" style="(.*?)"/g)).toEqual([
      `span top:${percent(third)};height:${percent(fourth - third)}`,
      `calm top:${percent(fourth)}`,
      `#bad1 top:${percent(first)}`,
      `#problem top:${percent(first)}`,
    ])
    expect(mapHtml(layout([note()]), [])).toMatch(/^<nav[^<]*<\/nav>$/)
  })
})

describe('the page', () => {
  const page = (...given: Parameters<typeof run>) => timelineHtml(run(...given)).split('<body>')[1]!
  const parts = (html: string) => ['<section', '<main', 'function know', 'no trace'].filter(part => html.includes(part))

  test('shows the history only as evidence, or in place of a missing trace', () => {
    const history = [write]
    const stall = { ...violated, verdict: { ...verdict, operations: [] } }
    expect(parts(page([note()], { history, problem: violated }))).toEqual(['<section', '<main', 'function know'])
    expect(parts(page([note()], { history, problem: stall }))).toEqual(['<main', 'function know'])
    expect(parts(page([], { history }))).toEqual(['<section', 'no trace'])
    expect(parts(page([]))).toEqual([])
  })

  test('states a problem once, with a link to its step', () => {
    const stated = (problem: Problem) =>
      found(page([note()], { problem }), /<p>(.*?)<\/p>|href="#problem">\D*(\d+)/g).map(text => text.trim())
    expect(stated({ kind: 'throw', text: 'Crash.', step: 7 })).toEqual(['Crash.', '7'])
    expect(stated(violated)).toEqual(['Because.', '1'])
    expect(stated({ ...violated, text: 'More.' })).toEqual(['More.', 'Because.', '1'])
  })

  test('lists the faults that took effect, the notes, and a hash only if there is one', () => {
    const html = page([note()], { faults: { loss: 2, crash: 0 }, notes: { fork: 3 }, hash: 4242 })
    expect(found(html, /<li title=".*?">(.*?)<\/li>/g)).toEqual(['<b>loss</b> 2', 'fork 3'])
    expect(html).toContain('<code>4242</code>')
    expect(page([note()])).not.toMatch(/"chips"|hash|are drawn|NaN|undefined|false/)
  })

  test('gives its script the arrived messages, requests and answers, latest first', () => {
    const rows = [
      request('c1'),
      at('asked', 'n1'),
      [send(1), send(2)],
      drop(2),
      deliver(1),
      deliver(3),
      at('answer', 'n1'),
      reply('c1'),
      request('c1', '2'),
    ]
    const html = page(rows)
    const { edges, lanes, width } = JSON.parse(found(html, /id="data">(.*?)</g).join())
    expect(edges).toEqual([
      [1, 6, 0, 7],
      [1, 2, 2, 4],
      [0, 0, 1, 1],
    ])
    const heads = (lanes as number[]).map((x, at) => `${x} ${(lanes[at + 1] ?? width) - x - 12}`)
    expect(found(html, /left:(\d+)px;max-width:(\d+)px/g)).toEqual(heads)
  })
})

describe('the text', () => {
  const lines = (...given: Parameters<typeof run>) =>
    runText(run(...given))
      .split('\n')
      .slice(1)

  test('marks lost messages and the operations of a violation', () => {
    const table = lines([request('c1'), request('c2'), [send(1), { ...send(2), to: 'n3' }, drop(1)]], {
      problem: violated,
    })
    expect(table.slice(2, 5)).toEqual(
      [/ \[1\] q → n1$/, /· +q → n1$/, /→ n2✗ n3: m/].map(row => expect.stringMatching(row)),
    )
  })

  test('has one line for the calm, and names a problem once', () => {
    const problem = { kind: 'always', text: 'Broken.', step: 1 } as const
    expect(lines([calm, { kind: 'problem', text: 'Broken.' }], { problem }).slice(2)).toEqual(
      [/-- calm/, /\*\* problem: Broken/].map(row => expect.stringMatching(row)),
    )
    expect(lines([calm], { problem }).at(-1)).toBe('problem: Broken.')
    expect(lines([])).toEqual([])
  })

  test('shows the details of an entry without the punctuation of JSON', () => {
    const entry = { step: 1, atUs: 1000 }
    const skew = { kind: 'fault', fault: 'skew', nodes: ['n1'], text: '{"node":"n1","byMs":4}' } as const
    const entries: Part[] = [skew, fault('pause', ['n2'], 3), { ...power('stop'), text: 'crash' }]
    expect(entries.map(part => entryWords({ ...entry, ...part } as TraceEntry))).toEqual([
      'skew n1 byMs:4',
      'pause n2, 2 ms',
      'stops: crash',
    ])
    expect(['{a', 'a}'].map(plainWords)).toEqual(['{a', 'a}'])
  })
})
