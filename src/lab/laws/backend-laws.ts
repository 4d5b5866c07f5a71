/** The conformance suite for the backends of `buckets`. It does not test speed, or durability after a power loss. */

import { InvariantError, show } from '../../core/base/error'
import {
  type BucketBackend,
  type BuiltInBackend,
  checkedBackend,
  checkedInspection,
  checkedScan,
  missingFunctions,
} from '../../quorum/kv/backend'
import { systemRandom } from '../../runtime/platform'
import type { EngineCheck } from './engine-laws'
import { demand, sleep } from './engine-world'

/** A backend of `buckets` under test. */
export interface BackendSubject {
  /** Creates a backend. All that it returns must use the same data, if possible through separate connections. */
  readonly backend: () => BucketBackend | BuiltInBackend
  /**
   * Functions that make the server lose data, by name, such as a flush or a restart from a snapshot. Each must resolve
   * when the server answers again. Without them, nothing tests that the generation changes.
   */
  readonly losses?: Readonly<Record<string, () => unknown>>
}

interface World {
  readonly a: BucketBackend
  readonly b: BucketBackend
  /** The start of all keys of this run. */
  readonly start: string
}

type BackendLaw = readonly [name: string, says: string, run: (world: World) => Promise<void>]

const oddTexts: readonly string[] = [
  'a',
  'A',
  'a ',
  'a/b',
  'a*',
  'a?',
  '[a]',
  'a%',
  'a_',
  '{a}',
  "'",
  '"',
  '\\',
  '\0',
  '\n',
  'é',
  'e\u0301',
  '😀',
]

function demandText(found: string | undefined, expected: string | undefined, what: string): void {
  demand(found === expected, `${what} was ${show(found)}, expected ${show(expected)}`)
}

/** Replaces a key's text in its current generation. */
async function swap(backend: BucketBackend, key: string, expected?: string, next?: string): Promise<boolean> {
  return backend.replace(key, expected, next, (await backend.inspect(key)).generation)
}

async function scanAll(backend: BucketBackend, prefix: string): Promise<ReadonlySet<string>> {
  const keys = new Set<string>()
  let cursor: string | undefined
  do {
    const page = await backend.scanKeys(prefix, cursor)
    for (const key of page.keys) keys.add(key)
    cursor = page.cursor
  } while (cursor !== undefined)
  return keys
}

const laws: readonly BackendLaw[] = [
  [
    'keys and texts',
    'All functions see the same text under a key, for any well-formed key and text.',
    async ({ a, b, start }) => {
      const pairs = [...oddTexts, 'long '.repeat(1000)].map(text => [start + text, text] as const)
      pairs.push([`${start}large`, 'large '.repeat(100_000)])
      for (const [at, [key, text]] of pairs.entries()) {
        const isSet = await (at % 2 === 0 ? swap(a, key, undefined, text) : a.compareAndSet(key, undefined, text))
        demand(isSet, `the new key ${show(key)} could not be created`)
      }
      for (const [at, [key, text]] of pairs.entries()) {
        const [otherKey, other] = pairs[at + 1] ?? [`${start}missing`, undefined]
        const found = await b.inspect(key, otherKey)
        demandText(await b.get(key), text, `get of ${show(key)}`)
        demandText(found.text, text, `inspect of ${show(key)}`)
        demandText(found.other, other, `the second key of inspect, ${show(otherKey)},`)
      }
    },
  ],
  [
    'compare and set',
    'replace and compareAndSet change a key only if it has the expected text. replace can also remove it.',
    async ({ a, b, start: key }) => {
      demand(!(await swap(a, key, 'one', 'two')), 'replace created a key although a text was expected')
      demand(!(await swap(a, key, 'one', undefined)), 'replace removed a missing key')
      demand(!(await a.compareAndSet(key, 'one', 'two')), 'compareAndSet created a key although a text was expected')
      demand(await swap(a, key, undefined, 'one'), 'replace did not create a key')
      for (const expected of [undefined, 'One', 'one ']) {
        demand(!(await swap(b, key, expected, 'two')), `replace took "one" for ${show(expected)}`)
        demand(!(await b.compareAndSet(key, expected, 'two')), `compareAndSet took "one" for ${show(expected)}`)
      }
      demand(!(await swap(b, key, 'two', undefined)), 'replace removed a key with another text')
      demand(await b.compareAndSet(key, 'one', 'two'), 'compareAndSet did not change a key')
      demand(await swap(b, key, 'two', 'three'), 'replace did not change a key')
      demand(await swap(a, key, 'three', undefined), 'replace did not remove a key')
      demandText((await b.inspect(key)).text, undefined, 'the text of a removed key')
      demand(!(await scanAll(b, key)).has(key), 'scanKeys listed a removed key')
    },
  ],
  [
    'one winner',
    'Of simultaneous writes that expect the same text, exactly one succeeds.',
    async ({ a, b, start: key }) => {
      const { generation } = await a.inspect(key)
      for (let round = 0, text: string | undefined; round < 20; round++) {
        const texts = Array.from({ length: 8 }, (_, at) => `${round}.${at}`)
        const write = (next: string, at: number): Promise<boolean> => {
          const backend = at % 2 === 0 ? a : b
          return round % 2 === 0 ? backend.replace(key, text, next, generation) : backend.compareAndSet(key, text, next)
        }
        const results = await Promise.all(texts.map(write))
        const winners = texts.filter((_, at) => results[at])
        demand(winners.length === 1, `${winners.length} of 8 simultaneous writes succeeded`)
        text = winners[0]
        demandText(await b.get(key), text, 'the text after a race')
      }
    },
  ],
  [
    'generation',
    'All clients see one generation while no data is lost, and replace changes nothing in another generation.',
    async ({ a, b, start: key }) => {
      const { generation } = await a.inspect(key)
      const other = `${generation}0`
      demand(!(await a.replace(key, undefined, 'one', other)), 'replace created a key in another generation')
      demand(
        await b.replace(key, undefined, 'one', generation),
        'replace refused the generation that another client had read',
      )
      demand(!(await a.replace(key, 'one', 'two', other)), 'replace changed a key in another generation')
      demand(!(await a.replace(key, 'one', undefined, other)), 'replace removed a key in another generation')
      demandText(await b.get(key), 'one', 'the text after refused writes')
      demandText((await b.inspect(key)).generation, generation, 'the generation after a write')
    },
  ],
  [
    'clock',
    'inspect has the current time of the server, in milliseconds since 1970.',
    async ({ a, b, start: key }) => {
      const { now } = await a.inspect(key)
      demand(now > 1e12 && now < 3e12, `the time ${now} is not in milliseconds since 1970`)
      await sleep(30)
      const passedMs = (await b.inspect(key)).now - now
      demand(passedMs >= 15, `the clock advanced by ${passedMs} ms within 30 ms or more`)
    },
  ],
  [
    'scan',
    'scanKeys lists every key with a prefix, which it takes literally, and no other.',
    async ({ a, b, start }) => {
      const keys = [...oddTexts, ...Array.from({ length: 1500 }, (_, at) => `many/${at}`)].map(text => start + text)
      for (let at = 0; at < keys.length; at += 50)
        await Promise.all(keys.slice(at, at + 50).map(key => a.compareAndSet(key, undefined, 'text')))
      for (const prefix of ['', ...oddTexts].map(text => start + text)) {
        const found = await scanAll(b, prefix)
        const expected = keys.filter(key => key.startsWith(prefix))
        const lacking = expected.find(key => !found.has(key))
        demand(lacking === undefined, `the scan of ${show(prefix)} lacked ${show(lacking)}`)
        demand(found.size === expected.length, `the scan of ${show(prefix)} had keys without that prefix`)
      }
    },
  ],
]

const lossLaw = (name: string, lose: () => unknown): BackendLaw => [
  `generation after ${name}`,
  'The generation changes to a new one whenever the server may have lost data, so earlier requests fail.',
  async ({ a, b, start: key }) => {
    const generations = [(await a.inspect(key)).generation]
    for (const round of ['one', 'two']) {
      await swap(a, key, await a.get(key), round)
      await lose()
      const { text, generation } = await b.inspect(key)
      demand(!generations.includes(generation), `the generation ${show(generation)} had been used before`)
      for (const old of generations)
        demand(!(await a.replace(key, text, 'late', old)), 'replace accepted an earlier generation')
      generations.push(generation)
    }
  },
]

/**
 * Returns the conformance tests for a backend of `buckets`, for any test runner.
 *
 * Run them one at a time, on a server for tests. Each removes its keys if it passes.
 *
 * @example
 * ```ts
 * import { backendLaws } from 'meldkit/laws'
 * import { memoryBackend } from 'meldkit/quorum'
 *
 * const backend = memoryBackend()
 * for (const check of backendLaws({ backend: () => backend })) await check.run()
 * ```
 *
 * @see docs/buckets.md#your-own-backend
 */
export function backendLaws({ backend, losses = {} }: BackendSubject): readonly EngineCheck[] {
  function checked(): BucketBackend {
    const made = backend() as BucketBackend
    const missing = missingFunctions(made)
    demand(missing.length === 0, `it lacks ${missing.join(', ')}`)
    return { ...checkedBackend(made), ...checkedInspection(made), scanKeys: checkedScan(made) }
  }

  async function runLaw([name, says, run]: BackendLaw): Promise<void> {
    const random = systemRandom()
    const start = `~laws/${random().toString(36)}${random().toString(36)}/`
    try {
      const a = checked()
      await run({ a, b: checked(), start })
      const keys = [...(await scanAll(a, start))]
      for (let at = 0; at < keys.length; at += 50)
        await Promise.all(keys.slice(at, at + 50).map(async key => swap(a, key, await a.get(key), undefined)))
    } catch (error) {
      if (!(error instanceof InvariantError) || error.code !== 'law') throw error
      throw new InvariantError('law', `The backend breaks the law "${name}": ${says}\nFound: ${error.message}.`)
    }
  }

  const all = [...laws, ...Object.entries(losses).map(([name, lose]) => lossLaw(name, lose))]
  return all.map(law => ({ name: law[0], says: law[1], run: () => runLaw(law) }))
}
