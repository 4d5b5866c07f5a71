/**
 * Helpers for objects that are created by the million. A class is several times faster than a literal with `__proto__`.
 */

/** Makes the instances of a class inherit from `methods`, and applies {@link withShapeKept}. */
export function withPrototype<Made extends new (...args: never[]) => object>(made: Made, methods: object): Made {
  Object.setPrototypeOf(made.prototype, methods)
  return withShapeKept(made)
}

/**
 * Keeps one blank instance of a class alive. Its constructor must only store its arguments.
 *
 * If a full garbage collection finds no instance, V8 discards their hidden class and all code compiled for it.
 */
export function withShapeKept<Made extends new (...args: never[]) => object>(made: Made): Made {
  return Object.assign(made, { blank: new made(0 as never, 0 as never) })
}
