// The code of docs/recipes/list-page.md. test/rooms/recipe-list-page.test.ts runs it.

// #region schema
import { addWinsSet, eventual, lwwRegister, orMap, struct, type Value } from 'meldkit'
import type { RoomEvent } from 'meldkit/rooms'
import { action, actionsOf, callsOf, type RowWindow, rulesOf, type Store } from 'meldkit/store'
import { z } from 'zod'

const statuses = ['todo', 'doing', 'done'] as const
type Status = (typeof statuses)[number]

const Issue = struct({
  title: lwwRegister(''),
  status: lwwRegister<Status>('todo'),
  priority: lwwRegister(0),
  labels: addWinsSet<string>(),
  createdAt: lwwRegister(0),
  number: lwwRegister(0), // 0 until the server has numbered it
})
export const schema = {
  issues: eventual(orMap(Issue, { onConflict: 'delete' })),
  lastNumber: eventual(lwwRegister(0)),
}
// #endregion

// #region page
type Choice = { status: Status; label: string; text: string; limit: number }
export type Page = RowWindow<ReadonlyMap<string, Value<typeof Issue>>> & { counts: (number | undefined)[] }

export function listPage({ issues }: Store<typeof schema>, render: (page: Page) => void, pageSize = 50) {
  let choice: Choice = { status: 'todo', label: '', text: '', limit: pageSize }
  let subscriptions: (() => void)[] = []
  let timer: ReturnType<typeof setTimeout> | undefined

  function show(changed: Partial<Choice>) {
    choice = { ...choice, limit: pageSize, ...changed }
    const { status, label, text, limit } = choice
    const where = { title: { $search: text }, ...(label && { labels: { $has: label } }) }
    const list = issues.rows({
      where: { ...where, status },
      sortBy: ['priority', 'createdAt'],
      descending: true,
      limit,
    })
    const counts = statuses.map(status => issues.rows({ where: { ...where, status }, limit: 0 }))

    const update = () => render({ ...list.value, counts: counts.map(count => count.value.total) })
    for (const unsubscribe of subscriptions) unsubscribe()
    subscriptions = [list, ...counts].map(rows => rows.subscribe(update))
    update()
  }

  show({})
  return {
    filter: (changed: Partial<Pick<Choice, 'status' | 'label'>>) => show(changed),
    loadMore: () => show({ limit: choice.limit + pageSize }),
    search(text: string) {
      clearTimeout(timer)
      timer = setTimeout(() => show({ text }), 250)
    },
    close() {
      clearTimeout(timer)
      for (const unsubscribe of subscriptions) unsubscribe()
    },
  }
}
// #endregion

// #region create
export function createIssue({ issues }: Store<typeof schema>, title: string): string {
  const key = crypto.randomUUID()
  issues.change(issues => {
    issues.at(key).title.set(title)
    issues.at(key).createdAt.set(Date.now())
  })
  return key
}
// #endregion

// #region server
const actions = actionsOf<typeof schema>(schema)({
  number: action(z.null(), ({ value, edit }) => {
    const added = [...value.issues].filter(([, issue]) => issue.number === 0)
    added.sort(([, a], [, b]) => a.createdAt - b.createdAt)
    let last = value.lastNumber
    for (const [key] of added) edit.issues.at(key).number.set(++last)
    edit.lastNumber.set(last)
  }),
})

const rules = rulesOf(schema, {
  issues: {
    write: ({ before, after }) => {
      if (after === undefined) return 'Close the issue instead of deleting it'
      if (after.number !== (before?.number ?? 0)) return 'Only the server numbers issues'
      return after.title !== '' || 'Enter a title'
    },
  },
})

async function numberIssues({ store }: RoomEvent<typeof schema>) {
  if (store.issues.value.size === store.lastNumber.value) return
  const outcome = await callsOf<typeof actions>(store).number(null)
  if (outcome.kind !== 'ok') throw new Error(`Cannot number the issues: ${outcome.reason}`)
}

export const serverOptions = { actions, rules, onOpen: numberIssues, onChange: numberIssues }
export const permissions = { write: ['issues'] } as const
// #endregion
