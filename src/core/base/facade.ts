/**
 * Facades: frozen maps and sets whose methods read a persistent structure.
 *
 * Tools that copy or compare objects recognize them as native. But they do not inherit from `Map` or `Set`, or Immer
 * would take them for mutable and demand a plugin. docs/internals/view.md lists what each kind of tool relies on.
 */

import { inspectKey } from './inspect'
import { markedAsOurs } from './package-copy'

/** The hidden property that holds the underlying structure. Unlike a private field, it works through a proxy. */
export const source: unique symbol = /* @__PURE__ */ Symbol('source')

/** The `this` of a facade's methods. */
export interface Facade<Of> {
  readonly [source]: Of
}

/** `Map` or `Set`. */
type Native = new (items?: never) => object

/** Returns a factory for facades with these methods. */
export function facadeMaker<Of>(Base: Native, ...methods: readonly object[]): (of: Of) => object {
  class View extends Base {
    // biome-ignore lint/complexity/noUselessConstructor: the default one spreads its arguments, which is slower
    constructor() {
      super()
    }
  }
  const identity = markedAsOurs({
    [Symbol.toStringTag]: Base.name,
    // A comparison that relies on `instanceof` finds no properties. It uses this instead of calling all views equal.
    valueOf() {
      return this
    },
    // Each facade has its own. A copy that only took the prototype finds this one.
    get [source](): never {
      throw new TypeError('This copy of a map or set has lost its content. Copy with toPlain(value) from meldkit.')
    },
  })
  imitate(Base, Object.setPrototypeOf(View.prototype, Object.prototype), identity, ...methods)
  return of => Object.freeze(Object.defineProperty(withPlaceholder(new View()), source, { value: of }))
}

/** Adds methods to a subclass, and makes it look like `Base`. A copy made through its `constructor` is native. */
export function imitate(Base: Native, prototype: object, ...methods: readonly object[]): void {
  const looks = {
    constructor: Base,
    [inspectKey]() {
      return nativeCopy(this)
    },
  }
  for (const group of [looks, ...methods])
    for (const name of Reflect.ownKeys(group))
      Object.defineProperty(prototype, name, { ...Object.getOwnPropertyDescriptor(group, name), enumerable: false })
}

/**
 * Puts one entry into the unused native storage of a map or set. Native code reads that storage, and would find it
 * empty. Now `structuredClone` fails with a hint, and debuggers and native comparisons find the `content`.
 */
export function withPlaceholder<View extends object>(view: View): View {
  const entry = Object.defineProperty(new Placeholder(hint, view), 'content', content)
  if (view.constructor === Map) Map.prototype.set.call(view, 'view', entry)
  else Set.prototype.add.call(view, entry)
  return view
}

class Placeholder {
  constructor(
    readonly hint: unknown,
    readonly view: object,
  ) {}
}

/** Functions cannot be cloned, and the DataCloneError quotes this one's text. */
const hint = (): string => 'A view cannot be cloned. Use toPlain(value) from meldkit.'

const content: PropertyDescriptor = {
  enumerable: true,
  get(this: { readonly view: object }) {
    return nativeCopy(this.view)
  },
}

const nativeCopy = (view: object): object => new (view.constructor as Native)(view as never)
