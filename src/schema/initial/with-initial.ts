/**
 * Declares the content that a field starts with.
 */

import { fromCaller } from '../../codec/caller-stack'
import { plainCopy } from '../../codec/to-plain'
import { bytesLookalikes } from '../../codec/value'
import { invariant, named } from '../../core/base/error'
import { type AnyCrdt, checkType, type Value } from '../../types/contract'
import type { OrMap } from '../../types/or-map'
import { readStruct } from '../../types/plain'
import type { ListOf } from '../../types/sequences/list/list-of'
import type { MovableListOf } from '../../types/sequences/list/movable-list'
import type { RichTextState } from '../../types/sequences/rich-text/rich-state'
import type { Tree } from '../../types/sequences/tree/tree'
import { isStruct } from '../../types/shape'
import { type OpenStruct, openStruct, type Struct, struct } from '../../types/struct'
import { seeding } from './seeding'

// `AnyCrdt` matches every container, so the check of `bottom` ends the recursion.
/**
 * The plain value that {@link withInitial} accepts for a type.
 *
 * Texts accept a string, and rich texts also spans such as `[{ text: 'Title', marks: { bold: true } }]`. Trees accept
 * `[{ value, children }]`, and structs any subset of their fields. Lists accept an array, sets an array or a `Set`, and
 * maps an object or a `Map`. Invalid content fails with the code `value`.
 */
export type InitialContent<T> = T extends AnyCrdt
  ? unknown extends T['bottom']
    ? unknown
    : T extends OrMap<infer Child>
      ? Entries<InitialContent<Child>>
      : T extends MovableListOf<infer Child>
        ? readonly InitialContent<Child>[]
        : T extends ListOf<infer Child>
          ? readonly InitialContent<Child>[]
          : T extends Tree<infer Child>
            ? readonly InitialNode<InitialContent<Child>>[]
            : T extends Struct<infer F> | OpenStruct<infer F>
              ? { readonly [Name in keyof F]?: InitialContent<F[Name]> }
              : LeafContent<Value<T>, T['bottom']>
  : never

type LeafContent<V, S> = [V] extends [ReadonlyMap<string, infer Item>]
  ? Entries<Item>
  : [V] extends [ReadonlySet<infer Element>]
    ? V | readonly Element[]
    : [V, RichTextState] extends [{ readonly spans: readonly { readonly marks: infer Marks }[] }, S]
      ? string | readonly { readonly text: string; readonly marks?: Marks }[]
      : V

type Entries<Item> = ReadonlyMap<string, Item> | { readonly [key: string]: Item }

interface InitialNode<Content> {
  readonly value?: Content
  readonly children?: readonly InitialNode<Content>[]
}

/**
 * Declares the content that a field starts with, such as a template or default rows.
 *
 * The content is never duplicated: it merges as if it had been written once, before all edits.
 *
 * @param content A plain value, as for `reconcile`. If it is invalid, `open` and `replica` fail with the code `value`.
 * @throws InvariantError `argument` for a register, and for the result of `evolve` or `upcast`.
 *
 * @example
 * ```ts
 * import { causal, text, withInitial } from 'meldkit'
 * import { open } from 'meldkit/store'
 *
 * const store = await open({ note: causal(withInitial(text(), 'Agenda: ')) })
 * store.note.value // => 'Agenda: '
 * ```
 *
 * @remarks
 * The first edit of a field saves and sends its initial content. Each struct field counts separately.
 *
 * - Opening writes nothing, so read-only clients see the content too. Clients without read access see only the initial
 *   content.
 * - Permissions and `canApply` treat it as part of the first edit. If that edit is rejected, the initial content
 *   reappears.
 * - A store that declares the content refuses clients that forge it.
 *
 * **Limits**
 *
 * - Declare content on the container, not on its elements: `orMap(withInitial(…))` throws.
 * - Call `withInitial` before `evolve` or `upcast`.
 * - `presence`, `boundedCounter` and most custom types are unsupported. Every guarantee is supported, and so are plain
 *   replicas (docs/verbs.md).
 * - A set or map that was emptied before it had initial content may count as unedited.
 *
 * @see docs/initial-content.md
 */
export function withInitial<T extends AnyCrdt>(type: T, content: InitialContent<T>): T {
  try {
    checkType('withInitial', type)
    invariant(!/^(register|lwwRegister)$/.test(type.tag), 'argument', () => {
      return `withInitial: a register has its own initial value. Write ${type.tag}(value).`
    })
    invariant(!type.isUpcast && !isMigrated(type), 'argument', () => {
      return 'withInitial: got the result of evolve or upcast. Call withInitial on the type that you pass to them.'
    })
    return withTemplate(type, content) as T
  } catch (error) {
    throw fromCaller(error, withInitial)
  }
}

function isMigrated({ lens, children }: AnyCrdt): boolean {
  return lens !== undefined || children.some(([, child]) => isMigrated(child))
}

/** Each field of a struct gets its own template, so that a later release can add one. */
function withTemplate(type: AnyCrdt, content: unknown): AnyCrdt {
  if (!isStruct(type)) {
    // The content is read later, once for each schema that has this type. The caller may have changed it by then.
    const copy = plainCopy(content, bytesLookalikes)
    return { ...type, seeding, template: { type: type.template?.type ?? type, content: copy } }
  }
  const names = type.children.map(([name]) => name)
  const parts = named(
    () => `Initial content of struct({ ${names.join(', ')} })`,
    () => readStruct(content, new Set(names)),
  )
  const fields = type.children.map(([name, child]) => {
    const part = Object.hasOwn(parts, name) ? parts[name] : undefined
    if (part === undefined) return [name, child]
    return [name, isStruct(child) ? withInitial(child, part) : withTemplate(child, part)]
  })
  return (type.isOpen ? openStruct : struct)(Object.fromEntries(fields))
}
