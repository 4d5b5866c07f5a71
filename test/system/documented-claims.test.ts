// Claims of the guides that no example shows. examples/costs.ts has the sizes that depend on the length of an id.

import { readFileSync } from 'node:fs'
import { build } from 'esbuild'
import {
  bounded,
  causal,
  change,
  encode,
  eventual,
  lwwMap,
  pnCounter,
  presence,
  quorum,
  replica,
  session,
  strong,
  text,
  weak,
} from 'meldkit'
import { open } from 'meldkit/store'
import { describe, expect, onTestFinished, test } from 'vitest'
import { systemClock } from '../../src/runtime/platform'
import { slow } from '../support/depth'
import { root } from '../support/source'

describe('the reference of text: bytes per character', () => {
  const Note = text()
  function bytesPerCharacter(content: string): number {
    const [note] = change(Note, replica(Note, 'alice'), edit => edit.insert(0, content))
    return encode(Note, note).length / content.length
  }

  test('English takes about 1 in 200 characters, and about 0.6 in 1,000', () => {
    const english = readFileSync(`${root}LICENSE`, 'utf8')
    expect(bytesPerCharacter(english.slice(0, 200))).toBeCloseTo(1, 0)
    expect(bytesPerCharacter(english.slice(0, 1000))).toBeCloseTo(0.65, 1)
  })

  test('Japanese takes about 2 in 200 characters', () => {
    const japanese = [
      '朝の電車はいつもより混んでいたので、私は窓の近くに立って昨日の会議のメモを読み直した。',
      'トンネルに入ると通信は切れたが、文章はそのまま編集できた。',
      '同じころ、大阪の同僚も別の段落に新しい予定を書き加えていたらしい。',
      '駅に着いて接続が戻ると、二人の変更はどちらも失われずに一つの文書にまとまった。',
      '午後は図書館で資料を探し、夕方までに報告書の下書きを仕上げるつもりだ。',
      '帰りには商店街で野菜と魚を買って、家族と一緒に夕食を作る約束をしている。',
    ].join('')
    expect(bytesPerCharacter(japanese.slice(0, 200))).toBeCloseTo(2, 0)
  })
})

// A writer's id is longer if its process has run for a while.
describe.each([
  [200, 39],
  [300_000, 42],
])('docs/limits.md: bytes per writer of a store with one counter, after %i ms', slow, (uptimeMs, overhead) => {
  async function bytesPerWriter(optionsOf: (number: number) => { replica?: string }): Promise<number> {
    const schema = { likes: eventual(pnCounter()) }
    const all = await open(schema, { clock: { ...systemClock, wallMs: () => 1_800_000_000_000 } })
    const sizes: number[] = []
    for (let number = 100; number <= 140; number++) {
      // Timestamps and generated ids are part of the size.
      const clock = { ...systemClock, wallMs: () => 1_800_000_000_000 + number, monotonicMs: () => uptimeMs }
      const writer = await open(schema, { ...optionsOf(number), clock })
      writer.likes.change(likes => likes.increment())
      all.import(writer.export())
      await writer.close()
      sizes.push(all.export().length)
    }
    await all.close()
    return (sizes[40]! - sizes[0]!) / 40
  }

  test('50 to 53 with default names', async () => {
    expect(Math.abs((await bytesPerWriter(() => ({}))) - (overhead + 11))).toBeLessThan(1)
  })

  test('39 to 42 plus the length of a given name', async () => {
    expect(Math.abs((await bytesPerWriter(number => ({ replica: `till-${number}` }))) - (overhead + 8))).toBeLessThan(1)
  })
})

test('the reference of draft: a bundle includes Immer only for draft and editing', slow, async () => {
  async function hasImmer(contents: string): Promise<boolean> {
    const stdin = { contents, resolveDir: root }
    const { metafile } = await build({ stdin, bundle: true, format: 'esm', write: false, metafile: true })
    const inputs = Object.values(metafile.outputs).flatMap(output => Object.keys(output.inputs))
    return inputs.some(path => path.includes('node_modules/immer/'))
  }
  expect(await hasImmer("export { draft } from './src/index'")).toBe(true)
  expect(await hasImmer("export { editing } from './src/edit/index'")).toBe(true)
  const rest = "export { text, change } from './src/index'; export { undoOf } from './src/edit/index'"
  expect(await hasImmer(`${rest}; export { open } from './src/store/index'`)).toBe(false)
})

describe('docs/store.md: handles', () => {
  const rows = lwwMap<{ count: number }>()
  const schema = {
    weak: weak(presence(), { expire: '10s' }),
    eventual: eventual(rows),
    causal: causal(rows),
    session: session(rows),
    bounded: bounded(rows, { staleness: '5s' }),
    quorum: quorum(rows),
    strong: strong(rows),
  }
  const fields = Object.keys(schema) as (keyof typeof schema)[]
  async function opened() {
    const store = await open(schema)
    onTestFinished(() => store.close())
    return store
  }

  test('only eventual and causal fields have why, and only session fields lack subscribe', async () => {
    const store = await opened()
    expect(fields.filter(field => 'why' in store[field])).toEqual(['eventual', 'causal'])
    expect(fields.filter(field => !('subscribe' in store[field]))).toEqual(['session'])
  })

  test('store.subscribe watches eventual, causal, session and bounded fields, and keeps row identity', async () => {
    const store = await opened()
    const watched = ['bounded', 'causal', 'eventual', 'session'] as const
    let calls = 0
    store.subscribe(() => calls++)
    expect(Object.keys(store.value).sort()).toEqual(watched)
    for (const field of watched) {
      store[field].change(edit => edit.set('a', { count: 1 }))
      const before = store.value[field].get('a')
      store[field].change(edit => edit.set('b', { count: 2 }))
      expect(store.value[field].get('a')).toBe(before)
      await Promise.resolve()
    }
    expect(calls).toBe(4)
  })
})
