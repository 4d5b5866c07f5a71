// Stored documents for the tests of Quill and Lexical.

import type { Json } from '../../../../src/codec/value'
import type { Dice } from './driver'

type Marks = Record<string, Json>
export type Spans = readonly (readonly [text: string, marks?: Marks])[]

/** Returns an edit that replaces a document. */
export const holding =
  (spans: Spans) =>
  (edit: {
    length: number
    delete(at: number, count: number): void
    insert(at: number, text: string, marks: Marks): void
  }) => {
    edit.delete(0, edit.length)
    for (const [text, marks = {}] of spans) edit.insert(edit.length, text, marks)
  }

/** Returns the line feed of a paragraph in containers. */
export const endIn = (types: string, opens = 1) =>
  [
    '\n',
    { block: { type: 'paragraph', parents: types.split(' ').map(type => ({ type })), ...(opens > 0 && { opens }) } },
  ] as const

/** Content that neither editor has a format for. */
export const foreign: Spans = [
  ['ab', { comment: 7 }],
  ['\ufffc', { embed: { type: 'poll', attrs: { id: 1 } } }],
  ['\n', { block: { type: 'callout', attrs: { tone: 'warm' }, parents: [{ type: 'details' }] } }],
]

const types =
  `paragraph heading codeBlock blockquote bulletList taskList listItem table tableRow tableCell tableHeader \
image video mention
  hardBreak horizontalRule root text tab list link code scroll break cursor table-row constructor __proto__`.split(
    /\s+/,
  )
const names = `level src href value indent textAlign colspan rowspan start checked language children $ bold link color \
script font textStyle
  textNode inline image header paragraph root`.split(/\s+/)

/** Returns a document in which any name has any value, anywhere. */
export function nonsense(dice: Dice): Spans {
  const some = <T>(most: number, make: () => T) => Array.from({ length: dice.below(most + 1) }, make)
  const value = (): Json =>
    dice.pick<Json>([
      true,
      2,
      -1,
      1e9,
      'data:image/gif,a b',
      'javascript:void 0',
      [1],
      { toString: 1 },
      { type: dice.pick(types) },
    ])
  const values = (): Marks => Object.fromEntries(some(3, () => [dice.pick(names), value()]))
  const shape = () => ({ type: dice.pick(types), attrs: values() })
  return some(
    6,
    (): Spans => [
      ...some(2, () =>
        dice.below(3)
          ? ([dice.word(), values()] as const)
          : (['\ufffc', { embed: dice.below(5) ? shape() : value() }] as const),
      ),
      ['\n', { block: dice.below(9) ? { ...shape(), parents: some(3, shape), opens: dice.below(3) } : value() }],
    ],
  ).flat()
}
