/** Short sessions of a library's text. Each process runs one, and returns its milliseconds. */
import { once } from '../jobs/job'
import { alone, expectText, replay } from '../jobs/text'
import type { Trace } from '../jobs/traces'
import type { TextShape } from '../peers/peer'

export function sessionActions(text: TextShape<unknown>) {
  const apply = text.apply as NonNullable<typeof text.apply>
  const checkFor = (end: string) => (doc: unknown) => expectText(text, doc, end)
  return {
    edit: ({ patches, end }: Trace): number =>
      once({ prepare: () => alone(text), work: doc => replay(text, doc, patches), check: checkFor(end) }),

    update({ patches, end }: Trace): number {
      const updates: Uint8Array[] = []
      return once({
        prepare: () => text.create(1),
        work: doc => replay(text, doc, patches, update => updates.push(update)),
        check(doc) {
          expectText(text, doc, end)
          expectText(text, updates.reduce(apply, text.create(2)), end)
        },
      })
    },

    /** Not timed. The updates go to another process, where no code has run yet. */
    record({ patches }: Trace): readonly Uint8Array[] {
      const updates: Uint8Array[] = []
      replay(text, text.create(1), patches, update => updates.push(new Uint8Array(update)))
      return updates
    },

    receive: (updates: readonly Uint8Array[], end: string): number =>
      once({ prepare: () => text.create(2), work: doc => updates.reduce(apply, doc), check: checkFor(end) }),

    /** One replica edits, and another one applies each update. */
    sync: ({ patches, end }: Trace): number =>
      once({
        prepare: () => [text.create(1), text.create(2)] as const,
        work([writer, reader]) {
          let doc = reader
          replay(text, writer, patches, update => {
            doc = apply(doc, update)
          })
          return doc
        },
        check: checkFor(end),
      }),
  }
}
