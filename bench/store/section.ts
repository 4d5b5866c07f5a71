/** The parts of docs/benchmarks.md that are measured apart, each between two marks: each writer keeps what the others wrote. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'

/** What has a part of its own: `npm run bench -- store` and so on. */
export type Section = 'store' | 'engines' | 'load' | 'rooms' | 'growth' | 'tickets'

const sections: readonly Section[] = ['store', 'engines', 'load', 'rooms', 'growth', 'tickets']

/** Where `--write` writes: a run in another size only shows how the page will look, and leaves docs/ alone. */
export const folderOf = (scale: number): string => (scale === 1 ? 'docs' : '.reports')

/** Writes what `change` makes of docs/benchmarks.md, which is empty if there is none. */
export function writePage(scale: number, change: (page: string) => string): void {
  const path = `${folderOf(scale)}/benchmarks.md`
  mkdirSync('.reports', { recursive: true })
  writeFileSync(path, change(existsSync(path) ? readFileSync(path, 'utf8') : ''))
  console.log(`Written to ${path}.`)
}

/** Writes one part, and leaves the rest of the page. */
export const writeSection = (name: Section, text: string, scale: number): void =>
  writePage(scale, page => withSection(page, text, name))

const marksOf = (name: Section) =>
  [
    `<!-- ${name}: written by \`npm run bench -- ${name} --write\`; do not edit. -->`,
    `<!-- end of ${name} -->`,
  ] as const

/** What stands between the marks in a page, with them; empty if there is nothing. */
function sectionOf(page: string, name: Section): string {
  const [begin, end] = marksOf(name)
  const [from, to] = [page.indexOf(begin), page.indexOf(end)]
  return from < 0 || to < from ? '' : page.slice(from, to + end.length)
}

/** All parts that a page has. */
export const sectionsOf = (page: string): readonly string[] =>
  sections.map(name => sectionOf(page, name)).filter(section => section !== '')

/** The page with this part between its marks, at its end if it had none. */
function withSection(page: string, text: string, name: Section): string {
  const [begin, end] = marksOf(name)
  const section = `${begin}\n\n${text.trim()}\n\n${end}`
  const old = sectionOf(page, name)
  return old === '' ? `${page.trimEnd()}\n\n${section}\n` : page.replace(old, () => section)
}
