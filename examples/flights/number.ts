// Formats numbers.

/** Adds thousands separators. */
export function number(value: number): string {
  return value.toLocaleString('en-US')
}

/** A count with its noun: `1 line`, `1,200 lines`. */
export function counted(count: number, noun: string): string {
  return `${number(count)} ${noun}${count === 1 ? '' : 's'}`
}
