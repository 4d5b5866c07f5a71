import { build } from 'esbuild'
import {
  added,
  causal,
  evolve,
  list,
  lwwRegister,
  movableList,
  orMap,
  pnCounter,
  removed,
  renamed,
  struct,
  tree,
  withInitial,
} from 'meldkit'
import { undoOf } from 'meldkit/edit'
import { open } from 'meldkit/store'
import { afterAll, beforeEach, expect, onTestFinished, test, vi } from 'vitest'
import type { AnyCrdt } from '../../src/types/contract'
import type { RowOptions } from '../../src/types/row-marks'
import { slow } from '../support/depth'
import { root } from '../support/source'

const warn = vi.spyOn(console, 'warn')
beforeEach(() => void warn.mockReset().mockImplementation(() => {}))
afterAll(() => warn.mockRestore())

const Card = struct({ votes: pnCounter() })
const Cards = movableList(Card)

async function user(options: RowOptions) {
  const store = await open({ cards: causal(movableList(Card, options)) })
  onTestFinished(() => store.close())
  return { store, history: undoOf(store, ['cards'], { groupMs: 0 }) }
}

test.each([
  [undefined, 6, 1],
  ['delete', 3, 0],
  ['keep', 3, 0],
] as const)(
  'with onConflict %s, two undos turn 3 votes into %i, after %i warnings',
  slow,
  async (onConflict, votes, count) => {
    const users = [await user({ onConflict }), await user({ onConflict })] as const
    const sync = () => {
      for (const bytes of users.map(({ store }) => store.export())) for (const { store } of users) store.import(bytes)
    }
    users[0].store.cards.change(cards => cards.push().votes.increment(3))
    users[0].history.clear()
    sync()
    for (const { store } of users) store.cards.change(cards => cards.delete(0))
    sync()
    for (const { history } of users) history.undo()
    sync()
    for (const { store } of users) expect(store.cards.value).toEqual([{ votes }])
    expect(warn).toHaveBeenCalledTimes(count)
  },
)

/** Returns the paths in the warnings for a history of one field. */
async function warnedPaths(type: AnyCrdt): Promise<unknown[]> {
  const store = await open({ board: causal(type), outside: causal(Cards) })
  undoOf(store, ['board'])
  await store.close()
  return warn.mock.calls.map(([text]) => /of "board" .* at (\S+)\. .*onConflict: 'delete'/.exec(text)?.[1])
}

test.each<[string, AnyCrdt, string[]]>([
  ['plain values', struct({ a: movableList(), b: movableList(lwwRegister(0)) }), []],
  ['other lists', struct({ a: list(Card), b: list(Card, { onConflict: 'keep' }) }), []],
  ['counters', movableList(pnCounter()), ['board']],
  ['initial content', withInitial(Cards, [{ votes: 1 }]), ['board']],
  ['containers', orMap(struct({ a: list(Cards), b: tree(Cards) })), ['board[*].a[*]', 'board[*].b[*]']],
  ['a list inside one with the option', movableList(Cards, { onConflict: 'keep' }), ['board[*]']],
  [
    'migrated fields',
    evolve(struct({ a: Cards, b: Cards }), { c: renamed('a'), b: removed(), d: added(Cards) }),
    ['board.c', 'board.d'],
  ],
  ['migrated rows', movableList(evolve(Card, { likes: renamed('votes') }), { onConflict: 'delete' }), []],
])('the warning names each list that copies its rows: %s', async (_, type, paths) => {
  expect(await warnedPaths(type)).toEqual(paths)
})

test('there is no warning in production', async () => {
  onTestFinished(() => void vi.unstubAllEnvs())
  vi.stubEnv('NODE_ENV', 'production')
  expect(await warnedPaths(struct({ late: Cards }))).toEqual([])
  vi.stubEnv('NODE_ENV', 'development')
  expect(await warnedPaths(struct({ late: Cards }))).toEqual(['board.late'])
})

test.each(['development', 'production'])('only a development bundle has the warning: %s', slow, async mode => {
  const { outputFiles } = await build({
    entryPoints: [`${root}src/edit/list-warnings.ts`],
    define: { 'process.env.NODE_ENV': `"${mode}"` },
    bundle: true,
    minify: true,
    format: 'esm',
    write: false,
  })
  expect(outputFiles[0]?.text.includes('counters double')).toBe(mode === 'development')
})
