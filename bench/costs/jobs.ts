/** The measurements. Each call measures one version of Meldkit once, in new processes. */
import { pausingTypist } from '../load/typing'
import { costOf } from '../mixed/cost'
import { withBusyRooms } from '../mixed/processes'
import type { Run } from '../shared/attempts'
import { type AnyActions, type Child, startChild, withStarted } from '../shared/children'
import { type Figures, medians } from '../shared/figures'
import type { EditKind, editActions } from './edits'
import type { reloadActions } from './reload'

const inProcess = <All extends AnyActions, R>(run: Run, role: string, work: (child: Child<All>) => Promise<R>) =>
  withStarted([startChild<All>(run.file, [run.peer, role], ['--max-old-space-size=4000'])], work)

export const reloads = 3

async function reload(run: Run): Promise<Figures> {
  const count = Math.ceil(100_000 * run.scale)
  const inPage = <R>(work: (page: Child<typeof reloadActions>) => Promise<R>) => inProcess(run, 'page', work)
  const records = await inPage(page => page.call('store', count))
  const all: Figures[] = []
  while (all.length < reloads) all.push(await inPage(page => page.call('reload', records, count)))
  return medians(all)
}

const edits = (kind: EditKind) => (run: Run) =>
  inProcess(run, 'edits', (child: Child<typeof editActions>) =>
    child.call('countEdits', kind, Math.ceil(200 * run.scale)),
  )

export const jobs = {
  reload,
  keystrokes: edits('keystroke'),
  'row-edits': edits('row'),
  'busy-rooms': run => withBusyRooms(run, 30, busy => costOf(busy, run.scale)),
  pauses: pausingTypist(200),
} satisfies Record<string, (run: Run) => Promise<Figures>>

export type JobName = keyof typeof jobs
