/**
 * Applies many ProseMirror steps as one. Each step copies the list of its block's siblings, so a step for every line
 * would take quadratic time.
 */

import { type Fragment, type Node, type Schema, Slice } from 'prosemirror-model'
import { type Mappable, Mapping, ReplaceStep, Step, StepMap, StepResult } from 'prosemirror-transform'

const stepType = 'meldkitSteps'

const listedMax = 500

/**
 * Returns one step that replaces a range with `content`, and maps positions as `steps` do. They must have that result,
 * and none of them may move the range of a later one.
 */
export function bulkStep(from: number, to: number, content: Fragment, steps: readonly Step[]): Step {
  const list = new StepList(steps, false)
  return new BulkStep(from, to, new Slice(content, 0, 0), summarized(list.getMap(), from, to, content.size), () => list)
}

/**
 * Returns a map that moves positions exactly, but lists very many changed ranges as one. Plugins compare each listed
 * range with every other one, as Tiptap's links do.
 */
function summarized(map: StepMap, from: number, to: number, size: number): StepMap {
  let count = 0
  map.forEach(() => {
    count++
  })
  if (count > listedMax) map.forEach = visit => visit(from, to, from, from + size)
  return map
}

/** Lets `Step.fromJSON` read a bulk step that an application has mapped. */
export function registerSteps(): void {
  try {
    Step.jsonID(stepType, StepList)
  } catch {
    // Another editor has registered it.
  }
}

/** Its JSON is that of an ordinary replacement, which programs without this binding can apply. */
class BulkStep extends ReplaceStep {
  readonly #map: StepMap
  readonly #parts: () => Step

  constructor(from: number, to: number, slice: Slice, map: StepMap, parts: () => Step) {
    super(from, to, slice)
    this.#map = map
    this.#parts = parts
  }

  override getMap(): StepMap {
    return this.#map
  }

  override invert(doc: Node): ReplaceStep {
    const { from, to, slice } = super.invert(doc)
    return new BulkStep(from, to, slice, this.#map.invert(), () => this.#parts().invert(doc))
  }

  /** A mapped replacement would overwrite the other edits in its range, so the small steps are mapped instead. */
  override map(mapping: Mappable): ReplaceStep | null {
    return this.#parts().map(mapping) as ReplaceStep | null
  }

  override merge(): null {
    return null
  }
}

/** Steps that run from the end of the document to its start, or the inverse of such steps. */
class StepList extends Step {
  readonly #steps: readonly Step[]
  readonly #isInverse: boolean

  constructor(steps: readonly Step[], isInverse: boolean) {
    super()
    this.#steps = steps
    this.#isInverse = isInverse
  }

  apply(doc: Node): StepResult {
    return this.#steps.reduce((result, step) => (result.doc ? step.apply(result.doc) : result), StepResult.ok(doc))
  }

  override getMap(): StepMap {
    const forward = (map: StepMap): StepMap => (this.#isInverse ? map.invert() : map)
    const ranges: [start: number, oldSize: number, newSize: number][] = []
    for (const step of this.#steps)
      forward(step.getMap()).forEach((from, to, start, end) => {
        ranges.push([from, to - from, end - start])
      })
    return forward(new StepMap(ranges.sort((a, b) => a[0] - b[0] || a[1] - b[1]).flat()))
  }

  invert(before: Node): Step {
    let doc = before
    const inverses = this.#steps.map(step => {
      const inverse = step.invert(doc)
      doc = step.apply(doc).doc as Node
      return inverse
    })
    return new StepList(inverses.reverse(), !this.#isInverse)
  }

  /** Maps each step back over the steps before it, then over `other`, and then over their mapped versions. */
  map(other: Mappable): Step | null {
    const mapping = new Mapping(this.#steps.map(step => step.getMap())).invert()
    if ('maps' in other) mapping.appendMapping(other as Mapping)
    else mapping.appendMap(other as StepMap)
    const steps = this.#steps.flatMap((step, i, { length }) => {
      const mapped = step.map(mapping.slice(length - i))
      if (mapped) mapping.appendMap(mapped.getMap(), length - i - 1)
      return mapped ?? []
    })
    return steps.length > 0 ? new StepList(steps, this.#isInverse) : null
  }

  toJSON(): unknown {
    return { stepType, steps: this.#steps.map(step => step.toJSON()), isInverse: this.#isInverse }
  }

  static override fromJSON(schema: Schema, json: { readonly steps: unknown[]; readonly isInverse: boolean }): Step {
    const steps = json.steps.map(step => Step.fromJSON(schema, step))
    return new StepList(steps, json.isInverse)
  }
}
