// The types on which the law of undo is tried.

import { list, lwwRegister, orMap, pnCounter, richText, struct, text } from 'meldkit'
import type { Subject } from './undo-world'

const plain: Subject = { type: text(), replace: (edit, ...range) => edit.replace(...range), letters: view => view }

const rich: Subject = {
  ...plain,
  type: richText(),
  letters: view => view.text,
  other: (edit, roll) => edit.mark(roll(edit.length + 1), edit.length, 'link', roll(3)),
}

const values: Subject = {
  type: list(),
  replace(edit, index, count, letters) {
    edit.delete(index, count)
    edit.insert(index, ...letters)
  },
  letters: view => view.join(''),
}

const records: Subject = {
  type: list(struct({ letter: lwwRegister('?'), note: text(), votes: pnCounter() })),
  replace(edit, index, count, letters) {
    edit.delete(index, count)
    letters.split('').forEach((letter, i) => edit.insert(index + i).letter.set(letter))
  },
  letters: view => view.map(({ letter }: { letter: string }) => letter).join(''),
  other(edit, roll) {
    const row = edit.length === 0 ? edit.push() : edit.at(roll(edit.length))
    row.letter.set(`${roll(10)}`)
    row.note.set(`${roll(1000)}`)
    row.votes.increment()
  },
}

const underKey = ({ type, replace, letters, other }: Subject): Subject => ({
  type: orMap(type as never),
  replace: (edit, ...range) => replace(edit.at('key'), ...range),
  letters: view => letters(view.get('key') ?? type.view(type.bottom)),
  other: (edit, roll) => (other && roll(2) === 0 ? other(edit.at('key'), roll) : edit.delete('key')),
})

export const subjects = {
  text: plain,
  richText: rich,
  list: values,
  'list of records': records,
  'text under a key': underKey(plain),
  'richText under a key': underKey(rich),
  'list of records under a key': underKey(records),
}
