/** Describes the schema version of a store, and loads the code that reads other versions. */

import { memoByIdentity } from '../core/base/memo'
import type { DescribedField, Description } from '../protocol/state/schema-state'
import type { Loadable } from '../runtime/lazy'
import type { LocalField, Plan } from '../runtime/plan'
import { layoutOf } from '../types/shape'
import type { Translator } from '../types/versions/version-reader'
import { features } from './features'

/** Shared by all stores with the same schema. */
interface Versions {
  readonly description: Description
  /** @throws NotLoadedError */
  readonly translator: () => Translator
  /**
   * Returns the code that reads other versions, if it was ever needed. Until then, no store with this schema holds
   * fields of other versions.
   */
  readonly usedTranslator: () => Translator | undefined
}

export const versionsOf: (plan: Plan) => Versions = /* @__PURE__ */ memoByIdentity((plan: Plan): Versions => {
  const fields = plan.fields.map((field): DescribedField => {
    const home = 'of' in field ? (field as LocalField).of : `${field.datum.guarantee}/${field.key}`
    return [field.name, layoutOf(field.type), home]
  })
  let translator: Translator | undefined
  return {
    description: { version: plan.version, fields: fields.sort(([a], [b]) => (a < b ? -1 : 1)) },
    translator: () =>
      (translator ??= features.translator
        .get()
        .lazyTranslator([...plan.fields.map(({ type }) => type), ...plan.earlier])),
    usedTranslator: () => translator,
  }
})

/** The translator with all built-in types, for a store that cannot wait for code. */
export const everyType: Loadable = {
  isLoaded: () => features.translator.isLoaded() && features.translator.get().hasAllTypes(),
  load: () => features.translator.load().then(() => features.translator.get().loadAllTypes()),
}
