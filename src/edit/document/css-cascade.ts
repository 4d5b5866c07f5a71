/**
 * Finds the style of an element from the style sheets of its page and its `style` attribute.
 */

import { invariant } from '../../core/base/error'
import { type Declarations, declarationsOf, type Style } from './css-properties'
import { anyOf, nestingMax, type Scope, type Selector, type Subject, selectorsOf } from './css-selectors'
import { type CssBlock, parseCss, pixels } from './css-syntax'

/** The style sheets of one page. */
export interface Cascade {
  /** Adds a style sheet. Returns false if a part that could hide content was not understood. */
  readonly add: (css: string, media?: string) => boolean
  /** Returns the declarations that win for an element, without inherited ones. */
  readonly styleOf: (subject: Subject) => Style
}

interface Rule extends Selector, Declarations {
  readonly order: number
  readonly isLayered: boolean
}

const screenWidth = 1280
const stepsMin = 5e6
const stepsPerCharacter = 10

/** Evaluates media queries for a desktop screen. */
function isForScreen(queries: string): boolean {
  const holds = (condition: string): boolean => {
    const plain = condition.replaceAll(' ', '')
    const [, bound, sign, length] = /^\((min-|max-)?(?:device-)?width([:<>])=?(.*)\)$/.exec(plain) ?? []
    if (bound === 'min-' || sign === '>') return screenWidth >= pixels(length)
    if (bound === 'max-' || sign === '<') return screenWidth <= pixels(length)
    return /^(only)?(all|screen|\(prefers-color-scheme:light\))?$/.test(plain)
  }
  return queries.split(',').some(written => {
    const query = written.toLowerCase().replace(/\s+/g, ' ').trim()
    return query.startsWith('not ') !== query.replace(/^not /, '').split(' and ').every(holds)
  })
}

function canHide(declarations: Declarations | undefined): boolean {
  const { display, visibility } = { ...declarations?.normal, ...declarations?.important }
  return display === 'none' || visibility === 'hidden'
}

/** Returns an empty cascade for a page of `length` characters. `name` names the field in errors. */
export function cascadeOf(name: string, length: number, { nameOf, names }: Pick<Scope, 'nameOf' | 'names'>): Cascade {
  const rules = new Map<string, Map<string | number, Rule>>()
  const wordLevels = new Map<string, Style | undefined>()
  const attributes = new Map<string, Declarations | undefined>()
  let order = 0
  let stepsLeft = stepsMin + stepsPerCharacter * length
  let isUnderstood = true

  const refusal = (): string => `${name}: the style sheets have too many rules for each element. Remove or inline them.`
  function spend(steps: number): void {
    stepsLeft -= steps
    invariant(stepsLeft >= 0, 'argument', refusal)
  }

  function addRule({ prelude, statements, blocks }: CssBlock, scope: Scope, isLayered: boolean): void {
    const [, atRule, condition = ''] = /^@([\w-]+)\s*(.*)/s.exec(prelude.toLowerCase()) ?? []
    const declarations = declarationsOf(statements)
    if (atRule === 'list') wordLevels.set(condition.replace(':', ' '), declarations?.normal)
    const isSupported = atRule === 'supports' && !condition.startsWith('not')
    const applies = !atRule || atRule === 'layer' || isSupported || (atRule === 'media' && isForScreen(condition))
    if (atRule === 'container' || atRule === 'scope') isUnderstood = false
    if (!applies || (!declarations && blocks.length === 0)) return
    const listed = atRule ? [scope.outer] : selectorsOf(prelude, scope)
    const selectors = listed.filter(selector => selector !== undefined)
    if (selectors.length < listed.length && canHide(declarations)) isUnderstood = false
    // A mail thread repeats its style sheet for each message. Only the last copy of a rule counts.
    const text = `${isLayered} ${prelude}{${statements.join(';')}}`
    if (declarations)
      selectors.forEach((selector, i) => {
        const id = scope.outer || text.length > 1000 ? order : `${i} ${text}`
        const rule = { ...selector, ...declarations, order: order++, isLayered }
        rules.set(selector.key, (rules.get(selector.key) ?? new Map()).set(id, rule))
      })
    const inner = { ...scope, depth: scope.depth + 1, ...(!atRule && { outer: anyOf(selectors) }) }
    if (inner.depth > nestingMax) isUnderstood = false
    else for (const block of blocks) addRule(block, inner, isLayered || atRule === 'layer')
  }

  function rulesFor(subject: Subject): Rule[] {
    const found: Rule[] = []
    const search = (key: string): void => {
      spend(1)
      for (const rule of rules.get(key)?.values() ?? []) if (rule.matches(subject)) found.push(rule)
    }
    for (const key of ['', subject.tag, `#${nameOf(subject.attrs.id ?? '')}`]) search(key)
    for (const each of subject.classes) search(`.${each}`)
    for (const attribute in subject.attrs) search(`[${attribute}`)
    spend(4 * found.length)
    return found.sort((a, b) => +b.isLayered - +a.isLayered || a.specificity - b.specificity || a.order - b.order)
  }

  return {
    add(css, media = '') {
      const { statements, blocks } = parseCss(isForScreen(media) ? css : '')
      isUnderstood = !statements.some(statement => /^@import/i.test(statement) && !statement.includes('font'))
      for (const block of blocks) addRule(block, { spend, nameOf, names, depth: 0 }, false)
      return isUnderstood
    },
    styleOf(subject) {
      const { style: own = '' } = subject.attrs
      if (!attributes.has(own)) attributes.set(own, declarationsOf(parseCss(own).statements))
      const all: (Declarations | undefined)[] = rules.size > 0 ? rulesFor(subject) : []
      all.push(attributes.get(own))
      const style: Record<string, string> = {}
      for (const each of all) Object.assign(style, each?.normal)
      for (const each of all) Object.assign(style, each?.important)
      // Word's `mso-list: l0 level1 lfo1` refers to the rules `@list l0:level1` and `@list l0:level1 lfo1`.
      const list = style['mso-list']
      for (const key of list ? [list.replace(/ lfo.*/, ''), list] : []) {
        const level = wordLevels.get(key)
        if (wordLevels.has(key)) style['mso-level-number-format'] ??= 'decimal'
        for (const property in level) if (property.startsWith('mso-level')) style[property] = level[property] as string
      }
      return style
    },
  }
}
