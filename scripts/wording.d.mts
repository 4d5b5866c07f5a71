export interface Finding {
  readonly index: number
  readonly problem: string
}
export function findInProse(markdown: string): Finding[]
export function findReleases(page: string, markdown: string): Finding[]
export function findInHover(comment: string): Finding[]
export function findInMessages(code: string): Finding[]
