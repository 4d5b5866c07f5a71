/**
 * Compiles CSS selectors for a page that nobody interacts with. All matching is counted, so that a caller can bound it.
 */

import { splitBefore, unescaped } from './css-syntax'

/** An element, as selectors see it. */
export interface Subject {
  readonly tag: string
  readonly attrs: Readonly<Record<string, string>>
  readonly classes: ReadonlySet<string>
  readonly parent: Subject | undefined
  /** The elements of its parent, including itself at `index`. */
  readonly siblings: readonly Subject[]
  readonly index: number
  readonly children: readonly Subject[]
  readonly isEmpty: boolean
}

type Test = (subject: Subject) => boolean

/** A compiled selector. */
export interface Selector {
  /** The tag, `.class`, `#id` or `[attribute` that every match has, or else an empty string. */
  readonly key: string
  readonly specificity: number
  readonly matches: Test
}

/** The surroundings of a selector. */
export interface Scope {
  /** Counts steps of matching. */
  readonly spend: (steps: number) => void
  /** Normalizes a class or an id. Without a doctype, browsers ignore their case. */
  readonly nameOf: (name: string) => string
  /** Each `.class` and `#id` of the page. */
  readonly names: ReadonlySet<string>
  /** The selector of the enclosing rule, for which `&` stands. */
  readonly outer?: Selector
  readonly depth: number
}

/** Matching is recursive, so the nesting and the length of selectors are limited. */
export const nestingMax = 12
const partsMax = 64

/** No element has this key, so its rules are never tried. */
const noKey = ':'

const classWeight = 1e3
const idWeight = 1e6

const likeClass = (matches: Test, key = ''): Selector => ({ key, specificity: classWeight, matches })

/** Returns the selector `:is(…)` of a list. */
export function anyOf(selectors: readonly Selector[]): Selector {
  const used = selectors.filter(({ key }) => key !== noKey)
  return {
    key: used.length > 1 ? '' : (used[0]?.key ?? noKey),
    specificity: selectors.reduce((max, { specificity }) => Math.max(max, specificity), 0),
    matches: subject => used.some(({ matches }) => matches(subject)),
  }
}

function attributeOf(text: string, { spend }: Scope): Selector | undefined {
  const parts = /^\[ ?([\w-]+) ?(?:([~|^$*]?=) ?(?:"([^"]*)"|'([^']*)'|([^ ]+)) ?([is])? ?)?\]$/i.exec(text)
  if (!parts) return undefined
  const name = (parts[1] as string).toLowerCase()
  const operator = parts[2]
  const fold = (value: string): string => (parts[6]?.toLowerCase() === 'i' ? value.toLowerCase() : value)
  const wanted = fold(unescaped(parts[3] ?? parts[4] ?? parts[5] ?? ''))
  return likeClass(({ attrs }) => {
    if (!Object.hasOwn(attrs, name)) return false
    if (!operator) return true
    const value = fold(attrs[name] as string)
    spend((value.length + wanted.length) >> 4)
    if (operator === '=') return value === wanted
    if (operator === '|=') return `${value}-`.startsWith(`${wanted}-`)
    if (!wanted) return false
    if (operator === '~=') return value.split(/\s/).includes(wanted)
    if (operator === '^=') return value.startsWith(wanted)
    return operator === '$=' ? value.endsWith(wanted) : value.includes(wanted)
  }, `[${name}`)
}

/** Compiles a formula such as `2n+1` for the position among siblings. */
function nthOf(formula: string, isFromEnd: boolean, isOfType: boolean, { spend }: Scope): Test | undefined {
  const plain = formula.toLowerCase().replaceAll(' ', '').replace('odd', '2n+1').replace('even', '2n')
  const parts = /^(?:([+-]?)(\d*)n)?([+-]?\d+)?$/.exec(plain)
  if (!parts) return undefined
  const step = parts[2] === undefined ? 0 : Number(`${parts[1]}${parts[2] || 1}`)
  const counted = new Map<Subject, number>()
  const positionOf = (subject: Subject): number => {
    const { siblings, index } = subject
    if (!isOfType) return isFromEnd ? siblings.length - index : index + 1
    if (!counted.has(subject)) {
      // These steps keep memory, so they count more.
      spend(20 * siblings.length)
      const counts = new Map<string, number>()
      for (const sibling of isFromEnd ? siblings.slice().reverse() : siblings) {
        const count = (counts.get(sibling.tag) ?? 0) + 1
        counts.set(sibling.tag, count)
        counted.set(sibling, count)
      }
    }
    return counted.get(subject) as number
  }
  const first = Number(parts[3] ?? 0)
  return subject => {
    const distance = positionOf(subject) - first
    return distance === 0 || (distance % step === 0 && distance / step > 0)
  }
}

/** Compiles `:has(…)` for compound selectors, each with an optional combinator before it. */
function hasOf(argument: string, scope: Scope): Selector | undefined {
  const list = listOf(argument).map(part => {
    const compound = part.replace(/^[>+~] ?/, '')
    const inner =
      splitBefore(' >+~', compound).length === 1 && complexOf(compound, { ...scope, depth: scope.depth + 1 })
    if (!inner) return undefined
    const matches: Test = ({ children, siblings, index }) => {
      scope.spend(part[0] === '~' ? siblings.length : 1)
      if (/^[+~]/.test(part))
        return siblings.slice(index + 1, part[0] === '+' ? index + 2 : undefined).some(inner.matches)
      return children.some(child => inner.matches(child) || (part[0] !== '>' && matches(child)))
    }
    return { key: inner.key === noKey ? noKey : '', specificity: inner.specificity, matches }
  })
  return list.includes(undefined) ? undefined : anyOf(list as Selector[])
}

function pseudoClassOf(text: string, scope: Scope): Selector | undefined {
  const [, written = '', argument] = /^:([\w-]+)(?:\((.*)\))?$/.exec(text) ?? []
  const name = written.toLowerCase()
  if (argument && /^(not|is|where)$/.test(name)) {
    const list = listOf(argument).map(part => complexOf(part, { ...scope, depth: scope.depth + 1 }))
    if (list.includes(undefined)) return undefined
    const any = anyOf(list as Selector[])
    if (name === 'not') return { ...any, key: '', matches: subject => !any.matches(subject) }
    return name === 'is' ? any : { ...any, specificity: 0 }
  }
  if (argument && name === 'has') return hasOf(argument, scope)
  if (/^(first|last|only|nth|nth-last)-(child|of-type)$/.test(name)) {
    const ends = name.startsWith('only') ? [false, true] : [name.includes('last')]
    const tests = ends.map(isFromEnd => nthOf(argument ?? '1', isFromEnd, name.endsWith('type'), scope))
    return tests[0] && likeClass(subject => tests.every(test => test?.(subject)))
  }
  if (name === 'root') return likeClass(({ parent }) => !parent, 'html')
  if (name === 'empty') return likeClass(({ isEmpty }) => isEmpty)
  if (name === 'link' || name === 'any-link') return likeClass(({ tag, attrs }) => tag === 'a' && 'href' in attrs)
  if (/^(checked|disabled|open)$/.test(name)) return likeClass(({ attrs }) => name in attrs)
  return /^(hover|active|visited|target|focus(-\w+)?)$/.test(name) ? likeClass(() => false) : undefined
}

function simpleOf(text: string, scope: Scope): Selector | undefined {
  if (text === '&') return scope.outer
  if (text === '*') return { key: '', specificity: 0, matches: () => true }
  if (text[0] === '[') return attributeOf(text, scope)
  if (text[0] === ':') return pseudoClassOf(text, scope)
  const name = scope.nameOf(unescaped(text.slice(1)))
  if (text[0] === '.') return likeClass(({ classes }) => classes.has(name), `.${name}`)
  if (text[0] === '#') {
    const matches: Test = ({ attrs: { id } }) => id?.length === name.length && scope.nameOf(id) === name
    return { key: `#${name}`, specificity: idWeight, matches }
  }
  const key = unescaped(text).toLowerCase()
  return { key, specificity: 1, matches: ({ tag }) => tag === key }
}

/** Returns a test for the elements that a combinator reaches from a match of `left`. */
function combined(left: Test, combinator: string): Test {
  const isSideways = combinator === '+' || combinator === '~'
  const isNear = combinator === '+' || combinator === '>'
  const next = (from: Subject): Subject | undefined => (isSideways ? from.siblings[from.index - 1] : from.parent)
  // Neighbours share most of their search, so it stops where the last one started.
  let lastStart: Subject | undefined
  let lastResult = false
  return subject => {
    const start = next(subject)
    if (isNear) return !!start && left(start)
    let other = start
    while (other && other !== lastStart && !left(other)) other = next(other)
    lastResult = !!other && (other !== lastStart || lastResult)
    lastStart = start
    return lastResult
  }
}

function complexOf(text: string, scope: Scope): Selector | undefined {
  const parts = splitBefore(' >+~.#[:&', text)
  if (!text || parts.length > partsMax || scope.depth > nestingMax) return undefined
  // Pseudo-elements are not part of the source.
  if (parts.some(part => /^:(before|after|first-line|first-letter)?$/i.test(part))) return likeClass(() => false, noKey)
  const allOf = (all: readonly Test[]): Test => {
    return subject => {
      scope.spend(1 + all.length + (text.length >> 8))
      return all.every(test => test(subject))
    }
  }
  let tests: Test[] = []
  let key = ''
  let specificity = 0
  let combinator = ''
  let isUnused = false
  for (const part of parts) {
    const sign = /^[ >+~]?/.exec(part)?.[0] as string
    combinator = combinator.trim() || sign || combinator
    if (part === sign) continue
    if (combinator) {
      if (tests.length === 0) return undefined
      tests = [combined(allOf(tests), combinator)]
      key = combinator = ''
    }
    const simple = simpleOf(part.slice(sign.length), scope)
    if (!simple) return undefined
    tests.unshift(simple.matches)
    if (!/^[.#]/.test(key)) key = simple.key || key
    isUnused ||= simple.key === noKey || (/^[.#]/.test(simple.key) && !scope.names.has(simple.key))
    specificity += simple.specificity
  }
  // Most rules of a site's style sheet are for other pages.
  return combinator ? undefined : { key: isUnused ? noKey : key, specificity, matches: allOf(tests) }
}

function listOf(text: string): string[] {
  return splitBefore(',', text).map(part => part.replace(/^,/, '').replace(/\s+/g, ' ').trim())
}

/** Compiles the selectors of a rule. Each one that is not supported is undefined. */
export function selectorsOf(text: string, scope: Scope): (Selector | undefined)[] {
  return listOf(text).map(part => complexOf(scope.outer && !part.includes('&') ? `& ${part}` : part, scope))
}
