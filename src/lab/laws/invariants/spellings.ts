/**
 * Finds strings that differ only in case, spaces, accents or Unicode form. A rule may treat such *twins* as one value.
 *
 * Twins come from the arbitrary itself: its innermost strings are respelled, and every `map`, `filter` and `mixedCase`
 * around them still runs. So an enum or an id gets no spelling that it cannot have.
 */

import { groupsOf, unique } from '../../check/collections'
import { composed, decomposed, withNarrowLetters, withoutAccents } from './accents'
import { type Choice, canSpell, generatorOf, isWholeText, type Part, type Proposal, type Seeds } from './parts'

export interface Spelling {
  readonly text: string
  /**
   * Set if the text goes beyond ASCII although its arbitrary does not. `fc.string()` stands for free text, but such a
   * text must not be blamed by itself. This is a similar text that is not its twin, for a control experiment.
   */
  readonly control?: string | undefined
}

export type Twins = readonly [Spelling, Spelling]

/** The usual normalizations of a name. */
const folds: readonly ((text: string) => string)[] = [
  text => withNarrowLetters(decomposed(text)),
  decomposed,
  withoutAccents,
  text => text.toLowerCase(),
  text => text.trimStart(),
  text => text.trimEnd(),
  text => text.replace(/ +/g, ' '),
  text => text.replace(/\s+/g, ' '),
  text => text.replace(/\s/g, ''),
]

/** Replacements for one character. They include a composed, a decomposed and a full-width letter. */
const middles: readonly string[] = ['e', 'E', '\u00e9', 'e\u0301', '\uff45', 'ee', 'e e', 'e  e', 'e\te']

/** Returns twins that the part generates, in groups by the folds that make them equal. Short ones come first. */
export function twinsOf(part: Part, seeds: Seeds): readonly (readonly Twins[])[] {
  const generate = generatorOf(part.arbitrary, seeds, isWholeText)
  const bases = seeds.common.slice(0, 12)
  const found = new Map<string, Spelling>()
  const add = (text: unknown, control?: string): void => {
    if (typeof text === 'string') found.set(text, { text, control })
  }

  for (const seed of bases) {
    const { input, choices } = generate(seed, () => undefined)
    add(input)
    // Another seed changes what is no part, such as the letters that `mixedCase` toggles, or the number of spaces.
    for (const other of bases) {
      add(generate(other, (_, at) => choices[at]).input)
      add(generate(other, (inner, at) => (at > 0 && canSpell(inner, ' ') ? { value: ' ' } : choices[at])).input)
    }
    for (const [position, choice] of choices.entries()) {
      const inputWith = (propose: (inner: Part) => Proposal): unknown =>
        generate(seed, (inner, at) => (at === position ? propose(inner) : choices[at])).input
      const spelled = (value: string): unknown => inputWith(inner => ({ part: inner, value }))
      for (const other of bases.slice(0, 4)) add(inputWith(() => ({ seed: other })))
      for (const { text, control } of innerSpellings(choice)) add(spelled(text), control && String(spelled(control)))
    }
  }
  return groupedTwins([...found.values()])
}

/** Returns an earlier string beside each other spelling of it that the part recognizes. */
export function twinsOfText(part: Part, text: string): readonly Twins[] {
  const others = respellings(text).filter(other => other !== text && canSpell(part, other))
  return others.map(other => [{ text }, { text: other }])
}

function respellings(text: string): readonly string[] {
  const spaced = [` ${text}`, `${text} `, text.replace(' ', '  ')]
  const capitalized = text.replace(/[a-z]/, letter => letter.toUpperCase())
  const accented = text.replace(/[aeiou]/i, vowel => composed(`${vowel}\u0301`))
  const folded = folds.map(fold => fold(text))
  return unique([text, text.toUpperCase(), capitalized, ...spaced, accented, composed(text), ...folded])
}

/** A random string seldom has a space or a vowel, and a guard may want letters only. So both are put in. */
function innerSpellings({ part, value }: Choice): readonly Spelling[] {
  if (typeof value !== 'string') return []
  return unique([value, 'n'.repeat(Math.min(value.length, 64))]).flatMap(base => {
    const letters = [...base]
    const middle = Math.floor(letters.length / 2)
    const around = (text: string): string => [...letters.slice(0, middle), text, ...letters.slice(middle + 1)].join('')
    return unique([...respellings(base), ...middles.map(around)]).flatMap((text): Spelling[] => {
      if (canSpell(part, text)) return [{ text }]
      return isFreeText(part, text) ? [{ text, control: around('x') }] : []
    })
  })
}

/** True if the part allows any printable ASCII character where the text has another one. */
function isFreeText(part: Part, text: string): boolean {
  return [...' "0A\\a~'].every(plain => canSpell(part, text.replace(/[^\t -~]/gu, plain)))
}

function groupedTwins(spellings: readonly Spelling[]): readonly (readonly Twins[])[] {
  const folded = new Map(spellings.map(each => [each, folds.map(fold => fold(each.text))]))
  const equalUnder = ([a, b]: Twins): string => String(folded.get(a)?.map((text, at) => text === folded.get(b)?.[at]))
  const twins = groupsOf(spellings, ({ text }) => folds.reduce((result, fold) => fold(result), text))
    .map(family => family.slice(0, 24))
    .flatMap(family => family.flatMap((a, at) => family.slice(at + 1).map((b): Twins => [a, b])))
  // Guards often refuse a blank string.
  const size = ([a, b]: Twins): number => (a.text.trim() === '' ? 1000 : 0) + a.text.length + b.text.length
  return groupsOf(
    twins.sort((a, b) => size(a) - size(b)),
    equalUnder,
  )
}
