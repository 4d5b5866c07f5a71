// How a store learns what a type is, and what it does with types that it does not know.

import { readFileSync } from 'node:fs'
import { type AnyCrdt, eventual, list, orMap, pnCounter, replica, struct, text } from 'meldkit'
import { open, rulesOf } from 'meldkit/store'
import { childScope } from 'meldkit/types'
import { describe, expect, test } from 'vitest'
import { blockOf, cellOf, partsOf } from '../../src/types/settle/structure'
import { basicTypes } from '../../src/types/versions/basic-types'
import { commonLeaf, commonShapes } from '../../src/types/versions/catalog'
import { sequenceTypes } from '../../src/types/versions/sequence-types'
import { story, transports } from '../protocol/outbox/stories'
import { naming } from '../support/naming'
import { root } from '../support/source'

const builtIn = [
  ...commonShapes.map(shape => commonLeaf(() => ({ ...basicTypes, ...sequenceTypes }), shape)!),
  ...[orMap(text()), list(text()), sequenceTypes.movableList(text()), struct({ likes: pnCounter() })],
]

function withParts(type: AnyCrdt | undefined): AnyCrdt[] {
  return type ? [type, ...[...(partsOf(type) ?? []), cellOf(type)].flatMap(withParts)] : []
}

test.each(builtIn)('$tag and its parts declare their building blocks', type => {
  for (const { block, bottom } of withParts(type)) expect(block?.bottom).toBe(bottom)
})

/** A text inside a state of its own, without `blank` and `rebase`. */
function boxedText(): AnyCrdt {
  const inner: AnyCrdt = text()
  const bottom = { text: inner.bottom }
  const box = (state: unknown, old = bottom) => [old, bottom].find(each => each.text === state) ?? { text: state }
  return {
    tag: 'boxedText',
    version: 1,
    kind: 'causal',
    children: [],
    bottom,
    join: (a, b, seenByA, seenByB) => box(inner.join(a.text, b.text, seenByA, seenByB, null), a),
    view: state => inner.view(state.text),
    edit: scope =>
      inner.edit(
        childScope(
          scope,
          state => state.text,
          delta => box(delta),
        ),
      ),
    clear: state => box(inner.clear(state.text)),
    alive: state => inner.alive(state.text),
    compact: state => state,
    since: (newer, older, gap) => box(inner.since(newer.text, older.text, gap)),
    write: (writer, state) => inner.write(writer, state.text),
    read: reader => box(inner.read(reader)),
  }
}

test('a declaration ends where a custom type replaces the state', () => {
  expect([blockOf({ ...text(), tag: 'note' }), blockOf({ ...text(), ...boxedText() })]).toEqual(['sequence', undefined])
})

describe.each(transports)('an edit after a rejected one, %s', (_, hasRoles) => {
  const { block: __, ...undeclared } = text() as AnyCrdt

  test.each([
    ['is kept in a type that lists the members of a text', undeclared, 0, 'ok', 'hello tea'],
    ['is kept in an unknown type if it does not need the rejected one', boxedText(), 7, 'ok', 'teahello '],
    ['is rejected in an unknown type if it would vanish', boxedText(), 2, 'failed', 'tea'],
  ])(
    '%s',
    story(hasRoles, async ({ serve, open, at, reached, pass }, _, type, index, outcome, shown) => {
      const schema = { note: eventual(type) }
      const rules = rulesOf(schema, { note: ({ after }) => !after.includes('!') || 'No shouting' })
      const server = await serve(schema, { rules })
      const ann = await open(schema, { peers: [at.line()] })
      await reached(ann.note.change(note => note.insert(0, 'tea')))
      ann.note.change(note => note.insert(0, '!!!!'))
      expect(await reached(ann.note.change(note => note.insert(index, 'hello ')))).toBe(outcome)
      await pass(1000)
      expect([ann.note.value, server.note.value]).toEqual([shown, shown])
    }),
  )
})

describe('a type of another version', () => {
  const { version } = JSON.parse(readFileSync(`${root}package.json`, 'utf8'))
  const madeBy = (version: string) => ({ ...text(), [Symbol.for('meldkit.madeBy')]: Symbol(version) })

  test('is refused with both versions', async () => {
    const names = ['from Meldkit 99.0.0', `to Meldkit ${version}`, 'copies'] as const
    await expect(open({ note: eventual(madeBy('99.0.0')) })).rejects.toThrow(naming('"note"', ...names))
    expect(() => orMap(madeBy('99.0.0'))).toThrow(naming(...names))
    expect(() => replica(madeBy('99.0.0'), 'ann')).toThrow(naming(...names))
  })

  test('may have the same version number', () => {
    expect(() => replica(madeBy(version), 'ann')).toThrow(`from Meldkit ${version} (another build)`)
  })
})
