/**
 * Facades: frozen objects that read from a structure behind them. Tools that look into an object find its content
 * there, and cloning it fails with a hint.
 *
 * `structuredClone` (and so `postMessage` and IndexedDB), `deepEqual` and the console of Node look at own properties
 * only; without any, all facades would be `{}` to them. Left out: being cloned, for which the language has no hook.
 */

/** Where a facade keeps what it reads from; tools do not see it. */
export const source: unique symbol = /* @__PURE__ */ Symbol('source')

/** What the methods of a facade need. */
export interface Facade<Of> {
  readonly [source]: Of
}

/** The one method that is asked for here. */
interface Shown {
  /** All that the facade shows, as a Map, Set or array. */
  toContent(): unknown
}

/** Stands in each facade, so that cloning throws a DataCloneError, of which this text is a part. */
const hint = (): string => 'A view cannot be cloned. Use JSON.parse(JSON.stringify(view)) instead.'

const content: PropertyDescriptor & ThisType<Shown> = {
  enumerable: true,
  get() {
    return this.toContent()
  },
}

/** Makes the maker of facades with these methods, among them `toContent`. */
export function facadeMaker<Of>(methods: Shown & ThisType<unknown>): (of: Of) => object {
  // A literal with a prototype and a getter would take ten times as long, and five times the memory.
  class View {
    constructor(readonly hint: unknown) {}
  }
  Object.setPrototypeOf(View.prototype, methods)
  Object.defineProperty(View.prototype, Symbol.for('nodejs.util.inspect.custom'), {
    value(this: Shown) {
      return this.toContent()
    },
  })
  return of => {
    const view = new View(hint)
    Object.defineProperty(view, source, { value: of })
    return Object.freeze(Object.defineProperty(view, 'content', content))
  }
}
