/**
 * Recognizes the checkboxes of tasks, for which each program has its own markup.
 */

import type { Style } from './css-properties'
import type { Subject } from './css-selectors'

/** The note tags of OneNote that show a checkbox. */
const noteTag = /^(to-do(-priority-\d)?|discuss-with-[\w-]+|schedule-meeting|call-back|client-request)(:completed)?$/

/** Returns the state of the checkbox that OneNote shows before an element, or undefined if there is none. */
export function noteTagOf(attrs: Subject['attrs'] | undefined): boolean | undefined {
  const tags = attrs?.['data-tag']?.slice(0, 200).split(/ *, */)
  return tags?.find(tag => noteTag.test(tag))?.endsWith(':completed')
}

/** Returns the state of an element that is a checkbox, or undefined for any other element. */
export function checkboxOf({ tag, attrs, classes }: Subject): boolean | undefined {
  // Evernote's markup has `checked="false"`, which converters copy to an input.
  if (tag === 'en-todo' || (tag === 'input' && attrs.type?.toLowerCase() === 'checkbox'))
    return ('checked' in attrs && attrs.checked !== 'false') || classes.has('checkbox-on')
  if (!/^(div|span|img)$/.test(tag)) return undefined
  if (attrs.role === 'checkbox' && attrs['aria-checked']) return attrs['aria-checked'] === 'true'
  const isNotion = classes.has('checkbox') && (classes.has('checkbox-on') || classes.has('checkbox-off'))
  return isNotion ? classes.has('checkbox-on') : undefined
}

/** Returns true for a checkbox that adds nothing, because an element around it has the state. */
export function isDecoration({ tag, attrs, classes, parent }: Subject, item: Subject['attrs'] | undefined): boolean {
  // Evernote exports every list item with this input, also that of a bullet list.
  if (tag === 'input') return classes.has('list-bullet-todo') && !('checked' in attrs)
  if (tag !== 'img') return false
  // Google Docs and OneNote draw the checkbox as an image.
  if (item?.['aria-checked'] && attrs['aria-roledescription']) return true
  return attrs.role === 'checkbox' && noteTagOf(parent?.attrs) !== undefined
}

/** Notion strikes out the text of a finished task. As a mark, the line would stay when the task is reopened. */
export function withoutDoneStyle({ classes }: Subject, style: Style): Style {
  return classes.has('to-do-children-checked') ? { ...style, 'text-decoration-line': 'none' } : style
}
