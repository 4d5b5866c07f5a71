/** Converts views to strings, for comparison. */

import { textOf } from '../../codec/plain'
import type { AnySubject, Tested } from './subject'
import type { AnyDelta, Verbs } from './verbs'

export function viewText(subject: AnySubject, verbs: Verbs, value: AnyDelta): string {
  const view = verbs.view(subject.type, value)
  return textOf(subject.plain === undefined ? view : subject.plain(view as never))
}

export const shown = ({ subject, verbs }: Tested, value: AnyDelta): string => viewText(subject, verbs, value)
