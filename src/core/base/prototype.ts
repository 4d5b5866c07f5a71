/**
 * Objects that share their functions, for things that are made by the million: a record class with a prototype of its
 * own.
 *
 * A literal with `__proto__` does the same and costs several times as much.
 */

/** The class, whose instances inherit from `methods`. It keeps its shape, see {@link withShapeKept}. */
export function withPrototype<Made extends new (...args: never[]) => object>(made: Made, methods: object): Made {
  Object.setPrototypeOf(made.prototype, methods)
  return withShapeKept(made)
}

/**
 * The class, holding one blank instance. Its constructor must only store its arguments.
 *
 * A full garbage collection that finds no instance forgets their hidden class, and with it all compiled code that uses
 * them.
 */
export function withShapeKept<Made extends new (...args: never[]) => object>(made: Made): Made {
  return Object.assign(made, { blank: new made(0 as never, 0 as never) })
}
