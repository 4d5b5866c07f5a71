/** The two classes of replicated data. Each has its own sync machine, outbox and records. */

/** A *class* is a group of fields that sync together: `eventual` in arrival order, `causal` in causal order. */
export type DataClass = 'eventual' | 'causal'

export const classes: readonly DataClass[] = ['eventual', 'causal']
