// Stories, refusals, rules that no guarantee can keep, and bad arguments of `checkInvariant`.

import { readFileSync } from 'node:fs'
import fc from 'fast-check'
import {
  addWinsSet,
  boundedCounter,
  causal,
  eventual,
  InvariantError,
  lwwRegister,
  pnCounter,
  presence,
  quorum,
  register,
  strong,
  weak,
} from 'meldkit'
import { assertInvariant, checkInvariant, type InvariantOptions } from 'meldkit/laws'
import { added, evolve, renamed } from 'meldkit/schema'
import { describe, expect, test } from 'vitest'
import { slow } from '../../../support/depth'
import { root } from '../../../support/source'
import { guarantees } from './guarantee-rules'
import { stock } from './limit-rules'
import { bailis } from './rules'

const schema = { guests: eventual(addWinsSet<string>()) }
const seats: InvariantOptions<typeof schema, { book: string }> = {
  operations: { book: { input: fc.string(), run: ({ guests }, name) => guests.size < 2 && guests.add(name) } },
  invariant: ({ guests }) => guests.size <= 2,
  histories: 60,
  prefixMax: 120,
}
const quick = { histories: 60, prefixMax: 120 }

function errorOf(call: () => unknown): InvariantError {
  try {
    call()
  } catch (error) {
    if (error instanceof InvariantError) return error
    throw error
  }
  throw new Error('The call did not throw.')
}

describe('the story', () => {
  test('is the one that the guide prints', slow, () => {
    const { story } = checkInvariant(schema, { operations: seats.operations, invariant: seats.invariant })
    expect(readFileSync(`${root}docs/invariants.md`, 'utf8')).toContain(`\`\`\`text\n${story}\n\`\`\``)
  })

  test('repeats with its seed', slow, () => {
    expect(checkInvariant(schema, { ...seats, seed: 7 })).toEqual(checkInvariant(schema, { ...seats, seed: 7 }))
  })

  test('has a second history if causal order prevents only the shortest one', slow, () => {
    const story = bailis['a foreign key with deletes needs coordination']?.check({ ...quick, histories: 150 }).story
    expect(story).toMatch(/hire.*\n\nCausal order is not enough:\n.*close\("a"\)/s)
    expect(story).toContain('Put them in one field: strong(struct({ departments, employees })).')
  })

  test.each([
    ['separate strong registers allow write skew', 'Give them the same group, and change them with store.update.'],
    ['bounded is eventual by default', "Declare replies with over: 'causal'."],
    ['eventual and causal fields travel separately', 'of step 1 from A.'],
  ])('%s: %s', slow, (name, text) => {
    expect(guarantees[name]?.check(quick).story).toContain(text)
  })

  test('has one line for hundreds of calls', () => {
    expect(stock(500).check({ histories: 20 }).story.split('\n').slice(0, 4)).toEqual([
      '1. Replica A runs buy 499 times.',
      '2. All replicas receive these changes.',
      expect.stringMatching(/^3. Replica . runs buy\(\)/),
      expect.stringMatching(/^4. Replica . runs buy\(\)/),
    ])
  })

  test('escapes names and inputs', slow, () => {
    const name = 'line\n\u001b[31m'
    const { story, needs } = checkInvariant(
      { ['__proto__']: eventual(pnCounter()) },
      {
        operations: {
          [name]: {
            input: fc.constant('\u009b\u202e'),
            run: (edits, _, values) => Object.values(values)[0] === 0 && Object.values(edits)[0]?.increment(),
          },
        },
        invariant: values => (Object.values(values)[0] as number) < 2,
        ...quick,
      },
    )
    expect(story).toContain('1. Replica A runs "line\\n\\u001b[31m"("\\u009b\\u202e").')
    expect(Object.entries(needs)).toEqual([['__proto__', 'strong']])
  })

  test('includes the error of an invariant that throws', slow, () => {
    const invariant = ({ guests }: { guests: ReadonlySet<string> }) => {
      if (guests.size > 2) throw new RangeError('overbooked')
      return true
    }
    const report = checkInvariant(schema, { ...seats, invariant })
    expect(report.needs).toEqual({ guests: 'strong' })
    expect(report.story).toContain('The invariant threw RangeError: overbooked')
  })
})

describe('the coverage of a search', () => {
  const holding = { ...seats, invariant: () => true }

  test('counts the calls with and without an effect', slow, () => {
    const idle = { run() {} }
    const { operations, story } = checkInvariant(schema, { ...holding, operations: { ...seats.operations, idle } })
    const { changed, unchanged } = operations.book!
    expect(Math.min(changed, unchanged, operations.idle!.unchanged)).toBeGreaterThan(20)
    expect(operations.idle!.changed).toBe(0)
    expect(story).toMatch(/book changed something [\d,]+ times, and did nothing [\d,]+ times/)
  })

  test('has no warning if every operation ran often and met its limit', slow, () => {
    expect(checkInvariant(schema, holding).warnings).toEqual([])
  })

  test('warns of a limit out of reach, which a higher prefixMax finds', slow, () => {
    const { kind, warnings, story } = stock(500).check(quick)
    expect([kind, warnings]).toEqual(['holds', [expect.stringMatching(/^buy met no limit in 120 calls.*prefixMax/)]])
    expect(story).toContain(`Warning: ${warnings[0]}`)
    expect(stock(500).check({ ...quick, prefixMax: 501 }).kind).toBe('violated')
  })

  test('warns of too few histories', () => {
    const open = {
      run: ({ isOpen }: { isOpen: { set(to: boolean): void } }, _: unknown, values: { isOpen: boolean }) =>
        values.isOpen || isOpen.set(true),
    }
    const options = { operations: { open }, invariant: () => true, histories: 1 }
    const { warnings } = checkInvariant({ isOpen: eventual(lwwRegister(false)) }, options)
    expect(warnings.join()).toMatch(/open changed something only \d+ times.*more kinds of states/)
  })

  test('stays linear for a guard that scans a growing collection', slow, () => {
    let scanned = 0
    const run: typeof seats.operations.book.run = ({ guests }, name, values) => {
      scanned += values.guests.size
      if (![...values.guests].includes(name)) guests.add(name)
    }
    const options = { operations: { book: { input: fc.string(), run } }, invariant: () => true, histories: 20 }
    expect(checkInvariant(schema, options).warnings.join()).toMatch(/no limit in 12,?000 calls/)
    expect(scanned).toBeLessThan(12_000 * 300)
  })
})

describe('no guarantee helps', () => {
  test('if a guard is off by one at a high limit', slow, () => {
    expect(stock(700, -1).check({ histories: 20 }).cause).toBe('operations')
  })

  test('if a high limit has no guard, and the story shortens the large value', slow, () => {
    const { cause, story } = checkInvariant(schema, {
      operations: { book: { input: fc.string(), run: ({ guests }, name) => guests.add(name) } },
      invariant: ({ guests }) => guests.size <= 700,
      histories: 20,
    })
    expect([cause, story]).toEqual(['operations', expect.stringContaining('… (size 701)')])
  })

  test('if the rule is false at the start', () => {
    const report = checkInvariant(schema, { ...seats, invariant: ({ guests }) => guests.size === 2 })
    expect([report.kind, report.cause, report.needs]).toEqual(['violated', 'initial', {}])
    expect(report.story).toMatch(/^Before any operation.*guests: \[\].*No guarantee helps/s)
  })

  test.each([eventual, strong, quorum])('if it breaks on a single replica', slow, declare => {
    const report = checkInvariant(
      { guests: declare(addWinsSet<string>()) },
      { ...seats, invariant: ({ guests }) => guests.size <= 1 },
    )
    expect([report.kind, report.cause, report.needs]).toEqual(['violated', 'operations', {}])
    expect(report.story).toMatch(/^1\. Replica A runs book.*\n2\. Replica A runs book.*\nReplica A now shows/)
    expect(report.story).toContain('even on a single replica')
  })

  test('if only a strong presence field would, which no store accepts', () => {
    const report = checkInvariant(
      { editors: weak(presence<boolean>()) },
      {
        operations: { lock: { run: ({ editors }, _, values) => values.editors.size === 0 && editors.set(true) } },
        invariant: ({ editors }) => editors.size <= 1,
        ...quick,
      },
    )
    expect([report.kind, report.cause, report.needs]).toEqual(['violated', 'replication', {}])
    expect(report.story).toContain('A presence field cannot be strong.')
  })
})

test('a weak value that is not repeated expires on its own replica', slow, () => {
  const check = (repeat: boolean) =>
    checkInvariant(
      { open: weak(lwwRegister(false), { repeat }), count: eventual(pnCounter()) },
      {
        operations: { open: { run: ({ open, count }) => [open.set(true), count.increment()] } },
        invariant: ({ open, count }) => open || count === 0,
        replicasMax: 1,
        ...quick,
      },
    )
  expect(check(true).kind).toBe('holds')
  expect(check(false).story).toContain('2. Replica A loses the value of A in open, because it expires.')
})

test('a migrated schema is checked under its latest names and guarantees', slow, () => {
  const first = { names: eventual(addWinsSet<string>()) }
  const second = evolve(first, { guests: renamed('names'), likes: added(causal(pnCounter())) })
  expect(checkInvariant(second, seats).needs).toEqual({ guests: 'strong' })
})

describe('an operation that throws', () => {
  const crash = {
    run({ guests }: { guests: { add(name: string): void } }) {
      guests.add('crashed')
      throw new Error('refused')
    },
  }
  const options = {
    operations: { book: seats.operations.book, crash },
    invariant: ({ guests }: { guests: ReadonlySet<string> }) => !guests.has('crashed'),
    ...quick,
  }

  test('changes nothing, and is reported if it never did more', slow, () => {
    const report = checkInvariant(schema, options)
    expect([report.kind, report.untested]).toEqual(['holds', ['crash']])
    expect(report.story).toMatch(/evidence, not proof.*crash never changed anything.*crash threw Error: refused/s)
  })

  test('then fails assertInvariant', slow, () => {
    expect(errorOf(() => assertInvariant(schema, options)).message).toContain('was not tested with every operation')
  })

  test('is an error if nothing else was tested', () => {
    const error = errorOf(() => checkInvariant(schema, { ...options, operations: { crash } }))
    expect(error.message).toMatch(/nothing was tested.*Error: refused/)
    expect(error.cause).toEqual(new Error('refused'))
  })
})

test('assertInvariant throws the story and the report, and returns if the rule holds', slow, () => {
  const report = checkInvariant(schema, seats)
  const error = errorOf(() => assertInvariant(schema, seats))
  expect([error.code, error.detail]).toEqual(['law', report])
  expect(error.message).toBe(`The invariant is violated (seed 1).\n\n${report.story}`)
  expect(assertInvariant(schema, { ...seats, invariant: ({ guests }) => guests.size >= 0 })).toBeUndefined()
})

test('inputs stay inside their arbitraries, although they borrow from each other', slow, () => {
  const inputs: { size: string; count: number }[] = []
  checkInvariant(
    { last: eventual(register('')) },
    {
      operations: {
        any: { input: fc.tuple(fc.string(), fc.integer()), run: ({ last }, [text]) => last.set(text) },
        narrow: {
          input: fc.record({ size: fc.constantFrom('S', 'M'), count: fc.nat(9).filter(count => count % 2 === 1) }),
          run: ({ last }, input) => inputs.push(input) % 2 === 0 && last.set(input.size),
        },
      },
      invariant: () => true,
      ...quick,
    },
  )
  expect(new Set(inputs.map(({ size }) => size))).toEqual(new Set(['S', 'M']))
  expect(new Set(inputs.map(({ count }) => count))).toEqual(new Set([1, 3, 5, 7, 9]))
})

describe('mistakes are rejected with their cause', () => {
  const running = (run: (edits: never) => unknown) => ({ operations: { book: { run } } })
  type Loose = { guests: { add(name: string): void; size: number; ad(): void } }

  test.each<[string, object]>([
    ['expected operations by name', { operations: {} }],
    ['expected operations by name', { operations: [seats.operations.book] }],
    ['"book" needs a function run', { operations: { book: () => {} } }],
    ['must be a fast-check arbitrary', { operations: { book: { input: fc.string, run() {} } } }],
    ['must be a fast-check arbitrary', { operations: { book: { input: ['Ann'], run() {} } } }],
    ['expected invariant to be a function', { invariant: undefined }],
    ['must return true or false, got undefined', { invariant() {} }],
    ['the invariant must be synchronous', { invariant: () => Promise.reject(new Error('late')) }],
    ['threw for the initial values', { invariant: ({ gests }: { gests: Set<string> }) => gests.size < 3 }],
    ['"book" must be synchronous', running(async ({ guests }: Loose) => guests.add(await 'late'))],
    ['"book" threw TypeError', running(({ guests }: Loose) => (guests.size === 0 ? guests.add('a') : guests.ad()))],
    ['nothing was tested, because book never changed anything', running(() => {})],
    ['seed must be an integer of at least 0, got 1.5', { seed: 1.5 }],
    ['histories must be an integer of at least 1, got 0', { histories: 0 }],
    ['replicasMax must be an integer from 1 to 26, got 27', { replicasMax: 27 }],
    ['prefixMax must be an integer of at least 0, got -1', { prefixMax: -1 }],
  ])('%s', (message, options) => {
    const error = errorOf(() => checkInvariant(schema, { ...seats, ...options }))
    expect([error.code, error.message]).toEqual(['argument', expect.stringContaining(message)])
  })

  test.each<[string, unknown]>([
    ['expected fields by name', undefined],
    ['expected fields by name', {}],
    ['expected fields by name', schema.guests],
    ['expected fields by name', addWinsSet()],
    ['"guests" needs a guarantee and a data type', { guests: addWinsSet() }],
    ['cannot contain presence()', { guests: strong(presence()) }],
    ['cannot contain a boundedCounter()', { guests: quorum(boundedCounter()) }],
    [
      'has a derived default',
      evolve(schema, { full: added(eventual(lwwRegister(false)), { from: ['guests'], initial: () => false }) }),
    ],
  ])('%s', (message, wrong) => {
    expect(errorOf(() => checkInvariant(wrong as typeof schema, seats)).message).toContain(message)
  })
})
