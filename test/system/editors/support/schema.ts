// The fields that editors are bound to in tests.

import { causal, orMap, richDocument, richText, struct, text, weak } from 'meldkit'
import { carets } from 'meldkit/edit'

export const schema = {
  note: causal(text()),
  rich: causal(richText()),
  page: causal(richDocument()),
  rows: causal(orMap(struct({ note: text(), rich: richText(), page: richDocument() }))),
  carets: weak(carets()),
}

export type Field = 'note' | 'rich' | 'page'

/** Returns the characters of a field, without the line feed that ends a document's last block. */
export function storedText(field: Field, value: string | { readonly text: string }): string {
  const all = typeof value === 'string' ? value : value.text
  return field === 'page' ? all.replace(/\n$/, '') : all
}
