// The combined faults that the guarantee matrix lists. A schedule counts for one if each of its parts has occurred.

const rejection = ['onRejected']
const reload = ['client close', 'client leave']
const lostData = ['restored backup', 'lost disk']
const onDemand = ['rows on demand']

/** Each part lists statistics of a schedule, of which one suffices. */
export const combinations: Readonly<Record<string, readonly (readonly string[])[]>> = {
  'rejection, reload': [rejection, reload],
  'rejection, undo': [rejection, ['undo']],
  'rejection, second tab': [rejection, ['change in tab 2', 'change in tab 3']],
  'rejection, client crash': [rejection, ['client crash']],
  'rejection, server crash': [rejection, ['server crash']],
  'rejection, fast clock': [rejection, ['change with a fast clock']],
  'rejection, new schema version': [rejection, ['upgrade']],
  'rejection, lost server data': [rejection, lostData],
  'rejection, server cut off': [rejection, ['server cut off']],
  'rejection, switch of server': [rejection, ['move']],
  'read list, server crash': [['read list'], ['server crash']],
  'new permissions, transaction, lost server data': [['permit'], ['transaction'], lostData],
  'rejection, undo, reload, second tab, server crash': [
    rejection,
    ['undo'],
    reload,
    ['change in tab 2'],
    ['server crash'],
  ],
  'row rules, new user, rejection, undo': [['new teams'], ['rejected edit of a hidden row'], ['undo']],
  'row rules, transaction, lost server data': [['row rules'], ['transaction'], lostData],
  'rows on demand, reload, second tab': [onDemand, reload, ['change in tab 2', 'change in tab 3']],
  'rows on demand, rejection, client crash, server crash': [onDemand, rejection, ['client crash'], ['server crash']],
  'rows on demand, new schema version': [onDemand, ['upgrade']],
}

/** The number of schedules by combination and topology. */
export type Combined = Record<string, Record<string, number>>

export function countCombined(combined: Combined, topology: string, statistics: ReadonlyMap<string, number>): void {
  for (const [name, parts] of Object.entries(combinations)) {
    if (name.startsWith('row') !== statistics.has('row rules')) continue
    const row = combined[name] ?? {}
    if (parts.every(part => part.some(what => statistics.has(what)))) row[topology] = (row[topology] ?? 0) + 1
    combined[name] = row
  }
}
