/** The input of a view in a component: a store, a field, or an array of fields. */
import { checkedField, follow, type Live } from './follow'
import { kept } from './kept'

/** A store, a field, or an array of them. */
export type Sources = Live<unknown> | readonly [] | readonly Live<unknown>[]

/** The arguments of a selector: the value of each source. */
export type ValuesOf<S extends Sources> = S extends readonly unknown[]
  ? { -readonly [I in keyof S]: S[I] extends Live<infer V> ? V : never }
  : [value: S extends Live<infer V> ? V : never]

/** Returns the sources as an array. */
export function listOf(sources: Sources): readonly Live<unknown>[] {
  return Array.isArray(sources) ? sources : [sources as Live<unknown>]
}

/** Combines fields into one live array of their values. `caller` names the function in errors. */
export function combined(caller: string, fields: readonly Live<unknown>[]): Live<unknown[]> {
  for (const field of fields) checkedField(caller, field)
  let values: unknown[] = []
  // All fields are read again, so that a listener never sees half of a transaction.
  const read = (): unknown[] => {
    const current = fields.map(field => field.value)
    values = kept(values, current)
    return values
  }
  return {
    get value() {
      return read()
    },
    subscribe(listener) {
      let delivered: unknown[] | undefined = read()
      const deliver = (): void => {
        if (delivered === undefined || delivered === read()) return
        delivered = values
        // A field reports no change that is reverted within its batch, but we may have read it. So check again.
        if (fields.length > 1) void Promise.resolve().then(deliver)
        listener(delivered)
      }
      const unsubscribes = fields.map(field => follow(field, deliver))
      return () => {
        delivered = undefined
        for (const unsubscribe of unsubscribes) unsubscribe()
      }
    },
  }
}
