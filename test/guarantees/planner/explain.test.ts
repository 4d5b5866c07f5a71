// Checks `explain` against known formulas, in topologies that can be worked out by hand.

import {
  addWinsSet,
  bounded,
  causal,
  compare,
  compareText,
  type Explained,
  eventual,
  explain,
  explainText,
  type Guaranteed,
  lwwRegister,
  pnCounter,
  presence,
  quorum,
  register,
  session,
  strong,
  type Topology,
  weak,
} from 'meldkit'
import { describe, expect, test } from 'vitest'
import { slow } from '../../support/depth'

const data = {
  weak: weak(presence<number>()),
  eventual: eventual(pnCounter()),
  causal: causal(addWinsSet<string>()),
  session: session(pnCounter()),
  bounded: bounded(lwwRegister(0), { staleness: '5s' }),
  quorum: quorum(register(0)),
  strong: strong(register(0)),
}

const three: Topology = { members: ['fra', 'ams', 'nyc'], latency: 20, disk: 1, up: 0.9 }
const of = (field: Guaranteed, topology: Partial<Topology> = {}): Explained =>
  explain(field, { ...three, ...topology }, { trials: 1000 })

describe('classes', () => {
  test('of each guarantee', () => {
    expect(
      Object.values(data)
        .map(field => of(field))
        .map(({ guarantee, cap, pacelc }) => [guarantee, cap, pacelc]),
    ).toEqual([
      ['weak', 'AP', 'PA/EL'],
      ['eventual', 'AP', 'PA/EL'],
      ['causal', 'AP', 'PA/EL'],
      ['session', 'neither', 'PC/EL'],
      ['bounded', 'neither', 'PC/EL'],
      ['quorum', 'neither', 'PC/EC'],
      ['strong', 'CP', 'PC/EC'],
    ])
  })

  test('a bounded field that serves stale reads is available', () => {
    const served = of(bounded(lwwRegister(0), { staleness: '5s', otherwise: 'serve' }))
    expect([served.cap, served.split.smaller.read, served.read.availability]).toEqual(['AP', 'old', 1])
  })

  test('a quorum register is linearizable when reads wait for repair', () => {
    expect(of(quorum(register(0), { repair: 'awaited' })).cap).toBe('CP')
    expect(of(quorum(pnCounter(), { repair: 'awaited' })).cap).toBe('neither')
  })

  test('quorums that do not overlap are fast and stale', () => {
    const loose = of(quorum(register(0), { read: 1, write: 1 }))
    expect([loose.cap, loose.pacelc]).toEqual(['AP', 'PA/EL'])
    expect(loose.staleness.fresh[0]?.probability).toBeLessThan(1)
  })

  test('sizes that do not overlap are reported as rejected, even if no read is stale', () => {
    const loose = of(quorum(register(0), { read: 1, write: 1 }), { latency: 0 })
    expect(loose.staleness.fresh[0]?.probability).toBe(1)
    expect(loose.givesUp).toContain('a store rejects these sizes')
  })

  test('only a quorum register loses concurrent writes, while other types merge', () => {
    expect(of(quorum(register(0))).givesUp).toContain('one of two concurrent writes is overwritten')
    expect(of(quorum(pnCounter())).givesUp).not.toContain('overwritten')
  })

  test('a single member is never stale and never waits', () => {
    const alone = { members: ['a'] }
    expect(of(bounded(pnCounter(), { staleness: '5s' }), alone).staleness.provenMs).toEqual({ p50: 0, p99: 0, p999: 0 })
    expect(of(session(pnCounter()), alone).read.availability).toBe(1)
  })
})

describe('a partition', () => {
  test('keeps strong fields available to the majority', () => {
    expect(of(data.strong).split).toEqual({
      larger: { members: 2, read: 'works', write: 'works' },
      smaller: { members: 1, read: 'fails', write: 'fails' },
    })
  })

  test('into equal halves makes strong fields unavailable', () => {
    const { split, givesUp } = of(data.strong, { members: ['a', 'b', 'c', 'd'] })
    expect([split.larger.write, split.smaller.write]).toEqual(['fails', 'fails'])
    expect(givesUp).toContain('both sides')
  })

  test('makes queuing fields wait', () => {
    expect(of(strong(register(0), { otherwise: 'queue' })).split.smaller.write).toBe('waits')
  })

  test('lets R = 1 read everywhere, and W = all write nowhere', () => {
    const { larger, smaller } = of(quorum(register(0), { read: 1, write: 'all' })).split
    expect([larger.read, larger.write, smaller.read, smaller.write]).toEqual(['works', 'fails', 'works', 'fails'])
  })

  test('does not affect a single member', slow, () => {
    for (const field of Object.values(data)) {
      const { larger, smaller } = of(field, { members: ['a'] }).split
      expect([larger.read, larger.write, smaller.members]).toEqual(['works', 'works', 0])
    }
  })
})

describe('availability', () => {
  test('of strong fields: a member needs one of two peers, and a client two of three members', () => {
    expect(of(data.strong).write.availability).toBeCloseTo(1 - 0.1 * 0.1, 12)
    const phone = of(data.strong, { writers: ['phone'] })
    expect(phone.write.availability).toBeCloseTo(0.9 ** 3 + 3 * 0.9 ** 2 * 0.1, 12)
  })

  test('of bounded reads needs all other members', () => {
    expect(of(data.bounded).read.availability).toBeCloseTo(0.9 * 0.9, 12)
  })

  test('of bounded reads is zero if the bound is shorter than a round trip', () => {
    expect(of(bounded(lwwRegister(0), { staleness: 30 })).read.availability).toBe(0)
  })

  test('can be set per member', () => {
    const up = { fra: 1, ams: 1, nyc: 0 }
    expect(of(data.strong, { up, readers: ['fra'] }).read.availability).toBe(1)
    expect(of(quorum(register(0), { read: 'all' }), { up, readers: ['fra'] }).read.availability).toBe(0)
  })
})

describe('latency', () => {
  test('is zero for local operations', () => {
    for (const field of [data.weak, data.eventual, data.causal]) {
      const { read, write } = of(field)
      expect([read, write]).toEqual([
        write,
        { roundTrips: 0, messages: 0, latencyMs: { p50: 0, p99: 0, p999: 0 }, availability: 1 },
      ])
    }
  })

  test('of a quorum read is that of the nearest quorum', () => {
    const links = [{ between: ['fra', 'ams'], latency: 5 }] as const
    const reader = { links, readers: ['fra'], writers: ['fra'] }
    expect(of(data.quorum, reader).read.latencyMs.p50).toBe(10)
    expect(of(quorum(register(0), { read: 'all' }), reader).read.latencyMs.p50).toBe(40)
    // It asks for the newest version, and stores the next: two round trips, one disk.
    expect(of(data.quorum, reader).write.latencyMs.p50).toBe(21)
  })

  test('of a strong field with one user is one round trip and a disk write', () => {
    const { write } = of(data.strong, { writers: ['fra'], readers: ['fra'] })
    expect([write.roundTrips, write.messages, write.latencyMs.p50, write.latencyMs.p999]).toEqual([1, 4, 41, 41])
  })

  test('with a single member is a disk write', () => {
    expect(of(data.strong, { members: ['fra'] }).write).toMatchObject({ messages: 0, latencyMs: { p50: 1 } })
  })

  test('of a session read is the wait for a write on another replica', () => {
    expect(of(data.session).read.latencyMs.p50).toBe(20)
  })
})

describe('a crash', () => {
  test('of a process loses unsaved and unsent writes, and of a machine all unsent ones', () => {
    const { process, machine } = of(data.eventual).crash
    expect(process).toMatchObject({ kind: 'newest', withinMs: 1 })
    expect(machine).toMatchObject({ kind: 'newest', withinMs: 20 })
  })

  test('loses the number of writes made in that window', () => {
    const { machine } = of(data.eventual, { writers: ['fra'], writesPerSecond: 100 }).crash
    expect(machine).toMatchObject({ writes: 2 })
  })

  test('of the only machine loses everything', () => {
    for (const name of ['eventual', 'causal', 'session', 'bounded', 'quorum', 'strong'] as const) {
      expect([name, of(data[name], { members: ['fra'] }).crash.machine.kind]).toEqual([name, 'everything'])
    }
  })

  test('loses nothing that a majority has', () => {
    const nothing = { kind: 'nothing' }
    expect(of(data.strong).crash).toEqual({ process: nothing, disk: nothing, machine: nothing })
    expect(of(quorum(register(0), { read: 'all', write: 1 })).crash).toMatchObject({
      process: nothing,
      machine: { kind: 'newest' },
    })
  })
})

describe('staleness', () => {
  test('of eventual fields is the latency from writer to reader', () => {
    const links = [
      {
        between: ['phone', 'desk'],
        latency: {
          kind: 'sum',
          parts: [
            { kind: 'uniform', fromMs: 30, toMs: 30 },
            { kind: 'uniform', fromMs: 12, toMs: 12 },
          ],
        },
      },
    ] as const
    const { staleness } = of(data.eventual, { writers: ['phone'], readers: ['desk'], links, writesPerSecond: 1e-6 })
    expect(staleness.freshAfterMs).toEqual({ p50: 42, p99: 42, p999: 42 })
    expect(staleness.fresh.map(({ probability }) => probability)).toEqual([0, 0, 1, 1])
  })

  test('of weak fields adds up to their throttle interval', () => {
    const busy = { writesPerSecond: 1000, writers: ['fra'] }
    const { p50, p999 } = of(weak(presence<number>(), { gather: 100 }), busy).staleness.freshAfterMs
    expect(p50).toBeGreaterThan(50)
    expect(p999).toBeLessThanOrEqual(120)
  })

  test('of bounded data is proven within a third of the bound and a round trip', () => {
    const { provenMs } = of(bounded(lwwRegister(0), { staleness: 3000 })).staleness
    expect(provenMs?.p50).toBeGreaterThan(40)
    expect(provenMs?.p999).toBeLessThanOrEqual(1040)
  })
})

describe('texts', () => {
  test.each(Object.entries(data))('%s: prints aligned rows and a trade-off', (name, field) => {
    const explained = of(field)
    const [head, ...lines] = explainText(explained).trimEnd().split('\n')
    expect(head).toContain(name)
    for (const line of lines) expect(line).toMatch(/^ {2}\S.{9} \S/)
    expect(explained.givesUp).toMatch(/^[A-Z].*\.$/)
    expect(explained.givesUp).not.toMatch(/NaN|undefined|Infinity/)
  })

  test('a comparison is a table in Markdown, of a schema or of alternatives', () => {
    const lines = compareText(compare(data, three, { trials: 100 }))
      .trimEnd()
      .split('\n')
    expect(lines).toHaveLength(2 + Object.keys(data).length)
    expect(new Set(lines.map(line => line.split('|').length)).size).toBe(1)
    expect(compare([data.eventual], three, { trials: 100 })[0]?.name).toBe('eventual(pnCounter)')
  })
})

describe('rejects invalid input', () => {
  test.each<[string, Partial<Topology>]>([
    ['no members', { members: [] }],
    ['a member twice', { members: ['a', 'a'] }],
    ['a latency below 0', { latency: -1 }],
    ['a link to nowhere', { links: [{ between: ['fra', 'mars'], latency: 1 }] }],
    ['a probability above 1', { up: 1.1 }],
    ['no writers', { writers: [] }],
    ['no writes', { writesPerSecond: 0 }],
  ])('%s', (_, topology) => {
    expect(() => of(data.eventual, topology)).toThrow(/^Topology|^Latency/)
  })

  test('but accepts a member named like a property of Object', () => {
    expect(of(data.eventual, { members: ['constructor', 'b'], up: { b: 0.5 } }).cap).toBe('AP')
  })

  test('a quorum of more members than there are', () => {
    expect(() => of(quorum(register(0), { read: 4 }))).toThrow(/needed/)
  })
})

describe('the text of a prediction', () => {
  const times = (p50: number, p99 = p50) => ({ p50, p90: p99, p99 })
  const local = { roundTrips: 0, messages: 0, latencyMs: times(0), availability: 1 }
  const remote = { roundTrips: 1, messages: 4, latencyMs: times(21, 37), availability: 0.9 }
  const side = (members: number, read: string, write = read) => ({ members, read, write })
  const staleness = (ms: number, probability = 1, provenMs?: object) => ({
    staleness: { fresh: [{ probability }], freshAfterMs: times(ms), provenMs },
  })
  const loss = (machine: object) => ({ crash: { process: { kind: 'nothing' }, disk: { kind: 'nothing' }, machine } })
  const split = (smaller: object) => ({ split: { larger: side(2, 'works'), smaller } })
  const base = compare([data.eventual], three, { trials: 100 })[0]!

  test.each<[string, object, RegExp, RegExp]>([
    ['class', { cap: 'CP', pacelc: 'PC/EC' }, /^CP, PC\/EC$/, /^PC\/EC$/],
    ['class', { cap: 'neither', pacelc: 'PC/EL' }, /AP nor CP/, /^PC\/EL$/],
    ['read', { read: local }, /^immediate, always/, /^immediate$/],
    ['read', { read: remote }, /^1 round trip, 4 messages, 21.*37.* 90/, /^21 ms, 90/],
    ['write', { write: { ...remote, roundTrips: 2, latencyMs: times(21) } }, /^2 round trips, .*, 21 ms, /, /^21 ms/],
    ['visible', staleness(0), /^immediately$/, /^immediately$/],
    ['visible', staleness(0, 0.5), /^after 0/, /^after 0/],
    ['visible', staleness(21), /^after 21 ms$/, /^after 21 ms$/],
    ['partition', split(side(0, 'fails')), /^2 members: reads and writes work$/, /^$/],
    ['partition', split(side(1, 'old', 'waits')), /; 1 member: reads .*stale, writes wait$/, /stale, writes wait$/],
    ['data lost', loss({ kind: 'newest', withinMs: 21 }), /nothing.*nothing.*21 ms$/, /21 ms$/],
  ])('shows its %s in a row and in a table (%#)', (name, parts, inRow, inTable) => {
    const explained = { ...base, ...parts }
    const row = explainText(explained)
      .split('\n')
      .find(line => line.startsWith(`  ${name} `))
    const column = ['class', 'read', 'write', 'visible', 'partition', 'data lost'].indexOf(name)
    expect(row?.slice(name.length + 2).trim()).toMatch(inRow)
    expect(compareText([explained]).split('\n')[2]!.split('|')[column + 3]!.trim()).toMatch(inTable)
  })

  test('has a maximum age only if that is proven', () => {
    expect(explainText(base)).not.toContain('max age')
    expect(explainText({ ...base, ...(staleness(0, 1, times(21, 37)) as object) })).toMatch(/max age +37 ms/)
  })
})
