/**
 * Finds the formats of HTML that a document does not keep, such as colours. Editors repeat their defaults on every
 * element, so a format counts only if it makes some text stand out.
 */

import type { Values } from '../blocks'
import { pixels } from './css-syntax'
import { headingLevel, isBlock } from './html-text'
import type { Drop, Visible } from './html-visible'

/** A format, with the offset of the element that sets it. An empty value is the default. */
interface Format {
  readonly value: string
  readonly offset: number
}

/** The formats that apply inside an element, by kind. */
export type Formats = Readonly<Record<string, Format>>

/** Collects the formats of all text. */
export interface LostFormats {
  readonly add: (text: string, formats: Formats, marks: Values, isHeading: boolean) => void
  readonly report: () => void
}

/** Returns the red, green and blue of a colour, or undefined for a name. */
function channelsOf(color: string): number[] | undefined {
  const hex = /^#([\da-f]{6}|[\da-f]{3})\b/.exec(color)?.[1]
  if (hex) return hex.match(hex.length > 3 ? /../g : /./g)?.map(part => Number.parseInt(part.padEnd(2, part), 16))
  return /^rgba?\( ?(\d+)[, ]+(\d+)[, ]+(\d+)/.exec(color)?.slice(1).map(Number)
}

function normalized(kind: string, value: string): string {
  const unless = (isDefault: unknown): string => (isDefault ? '' : value)
  switch (kind) {
    case 'color':
      return unless(/^(black|windowtext|auto)/.test(value) || channelsOf(value)?.every(part => part < 64))
    case 'background':
      return unless(/^(white|window)\b/.test(value) || channelsOf(value)?.every(part => part > 250))
    case 'font':
      return value.replace(/,.*|["']/g, '')
    case 'size':
      return `${Math.round(pixels(value)) || value}`
    default:
      return unless(!/center|right|justify|end|rtl/.test(value))
  }
}

/** Returns the formats inside an element, given those around it. */
export function formatsIn(element: Visible, outer: Formats): Formats {
  const { tag, attrs, style, offset } = element
  const font = tag === 'font' ? attrs : {}
  const quill = new Map(Array.from((attrs.class ?? '').matchAll(/\bql-(\w+)-(\w+)/g), match => [match[1], match[2]]))
  const align = style['text-align'] ?? (tag === 'center' ? tag : tag === 'table' ? undefined : attrs.align)
  const written = {
    color: style.color ?? font.color,
    background: style['background-color'] ?? attrs.bgcolor,
    font: style['font-family'] ?? font.face,
    size: headingLevel(element) ? undefined : (style['font-size'] ?? font.size),
    // A cell keeps its alignment.
    align: tag === 'td' || tag === 'th' ? 'left' : isBlock(element) ? align : undefined,
    direction: style.direction ?? attrs.dir,
  }
  let formats = outer
  for (const [kind, given = quill.get(kind)] of Object.entries(written)) {
    if (!given || /^(inherit|unset|currentcolor|transparent|none|100%|1em|rgba\(.*, ?0\))/.test(given)) continue
    const value = given === 'initial' ? '' : normalized(kind, given.slice(0, 100).toLowerCase())
    if (value !== (outer[kind]?.value ?? '')) formats = { ...formats, [kind]: { value, offset } }
  }
  return formats
}

/** Returns a collector that reports to `drop`. */
export function lostFormats(drop: Drop): LostFormats {
  const tallies = ['font', 'size'].map(kind => ({ kind, lengths: new Map<string, number>(), used: new Set<Format>() }))
  return {
    add(text, formats, marks, isHeading) {
      if (!/\S/.test(text)) return
      // Links, code and headings have a look of their own in every editor.
      const isCode = marks.code || marks.kbd
      const isLost = {
        color: !isCode && !marks.link,
        background: !isCode && !marks.highlight,
        align: true,
        direction: true,
      }
      for (const [kind, counts] of Object.entries(isLost)) {
        const format = formats[kind]
        if (counts && format?.value) drop(kind, format.offset)
      }
      if (isHeading || isCode || marks.superscript || marks.subscript || marks.small) return
      for (const { kind, lengths, used } of tallies) {
        const format = formats[kind]
        const value = format?.value ?? ''
        lengths.set(value, (lengths.get(value) ?? 0) + text.length)
        if (format?.value) used.add(format)
      }
    },
    report() {
      for (const { kind, lengths, used } of tallies) {
        const [usual] = Array.from(lengths).reduce((most, each) => (each[1] > most[1] ? each : most), ['', 0])
        for (const { value, offset } of used) if (value !== usual) drop(kind, offset)
      }
    },
  }
}
