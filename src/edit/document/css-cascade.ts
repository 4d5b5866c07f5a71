/**
 * Finds the style of an element from the style sheets of its page and its `style` attribute.
 */

import { invariant } from '../../core/base/error'
import { isForScreen } from './css-media'
import { type Declarations, declarationsOf, type Style } from './css-properties'
import { anyOf, nestingMax, type Scope, type Selector, type Subject, selectorsOf } from './css-selectors'
import { type CssBlock, parseCss } from './css-syntax'
import { resolved, type Variables, variablesOf } from './css-variables'
import { isClipped } from './html-hidden'

/** The style sheets of one page. */
export interface Cascade {
  /** Adds a style sheet. Returns false if a part that could hide content was not understood. */
  readonly add: (css: string, media?: string) => boolean
  /** Returns the declarations that win for an element, without inherited ones. Call it for parents first. */
  readonly styleOf: (subject: Subject) => Style
}

interface Rule extends Selector, Declarations {
  readonly order: number
  readonly isLayered: boolean
}

const stepsMin = 5e6
const stepsPerCharacter = 10

/** Returns true if a block, or one inside it, has declarations that can hide an element. */
function canHide({ statements, blocks }: CssBlock, depth: number): boolean {
  const declarations = declarationsOf(statements)
  const style = { ...declarations?.normal, ...declarations?.important }
  if (depth > nestingMax || /none|hidden|collapse|var\(/.test(`${style.display} ${style.visibility}`)) return true
  return isClipped(style) || blocks.some(block => canHide(block, depth + 1))
}

/** Returns an empty cascade for a page of `length` characters. `name` names the field in errors. */
export function cascadeOf(name: string, length: number, { nameOf, names }: Pick<Scope, 'nameOf' | 'names'>): Cascade {
  const rules = new Map<string, Map<string | number, Rule>>()
  const wordLevels = new Map<string, Style | undefined>()
  const attributes = new Map<string, Declarations | undefined>()
  const variablesAt = new Map<Subject | undefined, Variables>()
  let order = 0
  let stepsLeft = stepsMin + stepsPerCharacter * length
  let isUnderstood = true

  const refusal = (): string => `${name}: the style sheets have too many rules for each element. Remove or inline them.`
  function spend(steps: number): void {
    stepsLeft -= steps
    invariant(stepsLeft >= 0, 'argument', refusal)
  }

  function skip(block: CssBlock): void {
    isUnderstood &&= !canHide(block, 0)
  }

  function addRule(block: CssBlock, scope: Scope, isLayered: boolean): void {
    const { prelude, statements, blocks } = block
    const [, atRule, condition = ''] = /^@([\w-]+)\s*(.*)/s.exec(prelude.toLowerCase()) ?? []
    const declarations = declarationsOf(statements)
    if (atRule === 'list') wordLevels.set(condition.replace(':', ' '), declarations?.normal)
    const isSupported = atRule === 'supports' && !condition.startsWith('not')
    const applies = !atRule || atRule === 'layer' || isSupported || (atRule === 'media' && isForScreen(condition))
    if (applies === undefined || atRule === 'container' || atRule === 'scope') skip(block)
    if (!applies || (!declarations && blocks.length === 0)) return
    const listed = atRule ? [scope.outer] : selectorsOf(prelude, scope)
    const selectors = listed.filter(selector => selector !== undefined)
    if (selectors.length < listed.length) skip(block)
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
    else for (const nested of blocks) addRule(nested, inner, isLayered || atRule === 'layer')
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

  /** Returns the variables of an element, and remembers them for its children. */
  function variablesFor(subject: Subject, all: readonly (Declarations | undefined)[]): Variables | undefined {
    const own = all.flatMap(each => each?.variables ?? []).reverse()
    const styles = own.map(each => each.important).concat(own.map(each => each.normal))
    const outer = variablesAt.get(subject.parent)
    const variables = own.length > 0 ? variablesOf(styles, outer, spend) : outer
    if (variables) variablesAt.set(subject, variables)
    return variables
  }

  return {
    add(css, media = '') {
      const applies = isForScreen(media)
      const { statements, blocks } = parseCss(applies === false ? '' : css)
      isUnderstood = !statements.some(statement => /^@import/i.test(statement) && !statement.includes('font'))
      for (const block of blocks)
        if (applies) addRule(block, { spend, nameOf, names, depth: 0 }, false)
        else skip(block)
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
      const variables = variablesFor(subject, all)
      for (const [property, value] of Object.entries(style)) style[property] = resolved(value, variables) ?? 'unset'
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
