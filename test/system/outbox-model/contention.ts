// A second search, for what the unique tokens of the model rule out: users who create, edit and remove the same few
// rows. Their merged values have no simple oracle, so each transaction also writes two witnesses of its verdict.

import {
  addWinsSet,
  boundedCounter,
  causal,
  eventual,
  list,
  lwwRegister,
  movableList,
  type OperationId,
  orMap,
  pnCounter,
  resettableCounter,
  struct,
  text,
  tree,
} from 'meldkit'
import { type UndoHandle, undoOf } from 'meldkit/edit'
import { type Rejection, rulesOf } from 'meldkit/store'
import { randomBits, saltOf } from '../../../src/lab/simulate/keyed-random'
import type { AnyEdit } from '../../protocol/outbox/stories'
import { inWorld, type World } from '../../support/world/world'

const row = () => struct({ title: lwwRegister(''), votes: pnCounter(), note: text() })
/** Only forbidden changes write this word and this amount. */
const bad = { word: 'BAD', amount: 1_000_000 }
const good = { word: 'ok', amount: 1 }
/** Each change has one bit of a counter. */
const changesMax = 50

interface Draw {
  readonly below: (count: number) => number
  readonly content: typeof good
  /** The writers of all changes so far. */
  readonly writers: readonly string[]
}

function editRow(edit: AnyEdit, { below, content }: Draw): void {
  const choice = below(3)
  if (choice === 0) edit.title.set(content.word)
  else if (choice === 1) edit.votes.increment(content.amount)
  else edit.note.insert(0, content.word)
}

function editMap(edit: AnyEdit, value: Map<string, unknown>, draw: Draw): void {
  const [key, choice] = [`key ${draw.below(2)}`, draw.below(4)]
  if (choice === 0) edit.delete(key)
  else {
    if (choice === 1 || !value.has(key)) edit.create(key)
    editRow(edit.at(key), draw)
  }
}

function editList(edit: AnyEdit, { length }: unknown[], draw: Draw): void {
  const choice = length === 0 ? 0 : draw.below(length > 1 ? 5 : 4)
  if (choice === 0) editRow(edit.insert(draw.below(length + 1)), draw)
  else if (choice === 1 && edit.move) edit.move(draw.below(length), draw.below(length))
  else if (choice < 3) editRow(edit.at(draw.below(length)), draw)
  else edit.delete(draw.below(length))
}

interface Node {
  readonly id: string
  readonly children: Node[]
}

const nodesIn = (nodes: Node[]): Node[] => nodes.flatMap(node => [node, ...nodesIn(node.children)])

function editTree(edit: AnyEdit, { roots }: { roots: Node[] }, draw: Draw): void {
  const nodes = nodesIn(roots)
  const node = nodes[draw.below(nodes.length + 1)]
  const choice = draw.below(5)
  const others = nodes.filter(other => node && !nodesIn([node]).includes(other))
  if (node === undefined || choice === 0) editRow(edit.at(edit.create(node?.id ?? null)), draw)
  else if (choice === 1) edit.delete(node.id)
  else if (choice === 2) editRow(edit.at(node.id), draw)
  else edit.move(node.id, others[draw.below(others.length + 1)]?.id ?? null)
}

function editRights(edit: AnyEdit, _: unknown, { below, content, writers }: Draw): void {
  const [choice, to] = [below(4), writers[below(writers.length + 1)]]
  if (choice === 0) edit.increment(content.amount + 1)
  else if (choice === 1 || to === undefined) edit.decrement(1)
  else edit.transfer(to, 1)
}

const contended = {
  plainRows: [orMap(row()), editMap],
  keptRows: [orMap(row(), { onConflict: 'keep' }), editMap],
  deletedRows: [orMap(row(), { onConflict: 'delete' }), editMap],
  list: [list(row()), editList],
  movableList: [movableList(row()), editList],
  keptMovableList: [movableList(row(), { onConflict: 'keep' }), editList],
  tree: [tree(row()), editTree],
  keptTree: [tree(row(), { onConflict: 'keep' }), editTree],
  boundedCounter: [boundedCounter(), editRights],
  resettableCounter: [
    resettableCounter(),
    (edit: AnyEdit, _: unknown, draw: Draw) => (draw.below(3) ? edit.increment(draw.content.amount) : edit.reset()),
  ],
  register: [lwwRegister(''), (edit: AnyEdit, _: unknown, draw: Draw) => edit.set(draw.content.word)],
} as const

const json = (value: unknown): string =>
  JSON.stringify(value, (key, part) =>
    key === 'rights' ? undefined : typeof part === 'object' && part?.[Symbol.iterator] ? [...part] : part,
  )

/** Runs the story of a seed, and returns what went wrong. */
export const runContention = (seed: number, log: (line: string) => void = () => {}): Promise<string[]> =>
  inWorld({ seed }, async world => {
    const findings = await contend(world, seed, log)
    return [...findings, ...world.errors.map(String)].map(text => `seed ${seed}: ${text}`)
  })

async function contend(w: World, seed: number, log: (line: string) => void): Promise<string[]> {
  let drawn = 0
  const below = (count: number): number => randomBits(saltOf(seed), 1, drawn++) % count
  const pick = <Item>(items: readonly Item[]): Item => items[below(items.length)]!
  const [kind, [type, editField]] = Object.entries(contended)[seed % Object.keys(contended).length]!
  const [of, guarantee] = pick([['eventual', eventual] as const, ['causal', causal] as const])
  const schema = {
    field: guarantee(type as never),
    forbidden: guarantee(pnCounter()),
    bits: guarantee(pnCounter()),
    numbers: guarantee(addWinsSet<number>()),
  }
  const [at, serverDisk] = [w.address(), w.disk(pick([1, 30]))]
  const serve = () =>
    w.open(schema, {
      ...{ replica: 'server', members: ['server'], peers: [at], disk: serverDisk },
      ...{ authorize: () => ({ write: true }), rules: rulesOf(schema, { forbidden: () => 'No' }) },
    })
  const [ann, bob] = [0, 1].map(() => ({ disk: w.disk(), channel: w.channel() }))
  const tabs = [ann, ann, ann, bob].map((device, i) => {
    const line = i === 2 ? undefined : Object.assign(at.line(), { latencyMs: pick([1, 20, 60]) })
    return {
      ...device!,
      name: `tab ${i}`,
      line,
      store: undefined as never as Awaited<ReturnType<typeof serve>>,
      history: undefined as UndoHandle<'field'> | undefined,
    }
  })
  type Tab = (typeof tabs)[number]
  const reported = new Set<string | undefined>()
  async function start(tab: Tab) {
    const { name, disk, channel, line } = tab
    function onRejected({ change, reason }: Rejection) {
      reported.add(change?.operation)
      log(`${w.now()} ms, ${name}: onRejected ${change?.operation}: ${reason}`)
    }
    tab.store = await w.open(schema, { name, tab: name, disk, onRejected, peers: line ? [channel, line] : [channel] })
    tab.history = kind === 'boundedCounter' ? undefined : undoOf(tab.store, ['field'], { groupMs: 0 })
  }
  let server = await serve()
  for (const tab of tabs) await start(tab)
  await w.pass(500)

  const changes: { operation: OperationId; isBad: boolean; isPlain: boolean }[] = []
  const undos: OperationId[] = []
  const writers: string[] = []
  function change({ store, name }: Tab) {
    const [number, isBad, isPlain] = [changes.length, below(4) === 0, below(6) === 0]
    const { value } = store.field
    const receipt = store.transaction(of as never, (edit: AnyEdit) => {
      edit.bits.increment(2 ** number)
      edit.numbers.add(number)
      if (isBad) edit.forbidden.increment()
      if (!isPlain) editField(edit.field, value as never, { below, content: isBad ? bad : good, writers })
    })
    const operation = receipt.operation!
    changes.push({ operation, isBad, isPlain })
    const writer = operation.split('/')[0]!
    if (!writers.includes(writer)) writers.push(writer)
    log(`${name}: #${number} ${operation}${isBad ? ', forbidden' : ''} leaves ${json(store.field.value)}`)
  }
  const faults = {
    cut: (tab: Tab) => tab.line?.cut(),
    heal: (tab: Tab) => tab.line?.heal(),
    separate: (tab: Tab) => tab.channel.cut(tab.name),
    rejoin: (tab: Tab) => tab.channel.heal(tab.name),
    // Only a tab that holds the disk keeps all its changes.
    async reload(tab: Tab) {
      if (tab.name !== 'tab 3') return
      await w.close(tab.store)
      await start(tab)
    },
    async 'server crash'() {
      w.crash(server)
      server = await serve()
    },
  }
  while (changes.length < changesMax) {
    const [tab, choice] = [pick(tabs), below(24)]
    if (choice < 8) for (let left = 1 + below(3); left > 0 && changes.length < changesMax; left--) change(tab)
    else if (choice < 10) {
      const direction = pick(['undo', 'undo', 'redo'] as const)
      undos.push(...(tab.history?.[direction]().receipts.map(({ operation }) => operation!) ?? []))
      log(`${tab.name}: ${direction} leaves ${json(tab.store.field.value)}`)
    } else if (choice < 16) await w.pass(pick([1, 5, 10, 20, 40, 100, 400]))
    else {
      const fault = pick([
        'cut',
        'cut',
        'cut',
        'heal',
        'heal',
        'heal',
        'separate',
        'separate',
        'rejoin',
        'rejoin',
        'rejoin',
        'reload',
        'server crash',
      ] as const)
      log(`${w.now()} ms, ${tab.name}: ${fault}`)
      await faults[fault](tab)
    }
  }
  for (const { line, channel, name } of tabs) {
    line?.heal()
    channel.heal(name)
  }
  await w.pass(30_000)

  const findings: string[] = []
  const shown = json(server.value)
  for (const { store, name } of tabs)
    if (json(store.value) !== shown) findings.push(`${name} has ${json(store.value)}, and the server ${shown}`)
  if (/BAD|(^|:)-?\d{6}/.test(json(server.field.value)))
    findings.push(`a rejected change shows in ${json(server.field.value)}`)
  const isAccepted = async (operation: OperationId) =>
    (await w.wait(server.receipt(operation).reached('accepted', { deadline: '1s' }))).kind === 'ok'
  for (const [number, { operation, isBad, isPlain }] of changes.entries()) {
    const signs = [
      server.numbers.value.has(number),
      Math.floor(server.bits.value / 2 ** number) % 2 === 1,
      await isAccepted(operation),
      !reported.has(operation),
      ...(isBad || isPlain ? [!isBad] : []),
    ]
    if (new Set(signs).size > 1)
      findings.push(`#${number} in ${kind}: set, counter, receipt, report, rule say ${signs}`)
  }
  for (const operation of undos)
    if ((await isAccepted(operation)) === reported.has(operation))
      findings.push(`the undo ${operation} has a false report`)
  return findings
}
