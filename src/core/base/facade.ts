/**
 * Facades: frozen objects that present a persistent structure as a collection.
 *
 * `structuredClone` (and so `postMessage` and IndexedDB), `deepEqual` and Node's console only read own properties, and
 * would see `{}`. So each facade has a `content` getter. Cloning cannot be customized, so it fails with a hint.
 */

/** The hidden property that holds the underlying structure. */
export const source: unique symbol = /* @__PURE__ */ Symbol('source')

/** The `this` of a facade's methods. */
export interface Facade<Of> {
  readonly [source]: Of
}

interface Shown {
  /** Returns the whole content as a native Map, Set or array. */
  toContent(): unknown
}

/** Functions cannot be cloned. Each facade holds this one, so the DataCloneError quotes its text. */
const hint = (): string => 'A view cannot be cloned. Use JSON.parse(JSON.stringify(view)) instead.'

/** Returns a factory for facades with these methods. */
export function facadeMaker<Of>(methods: Shown & ThisType<unknown>): (of: Of) => object {
  // A literal with a prototype and a getter would take ten times as long, and five times the memory.
  class View {
    constructor(readonly hint: unknown) {}
  }
  Object.setPrototypeOf(View.prototype, methods)
  Object.defineProperty(View.prototype, Symbol.for('nodejs.util.inspect.custom'), {
    value: methods.toContent,
  })
  const content: PropertyDescriptor = { enumerable: true, get: methods.toContent }
  return of => {
    const view = new View(hint)
    Object.defineProperty(view, source, { value: of })
    return Object.freeze(Object.defineProperty(view, 'content', content))
  }
}
