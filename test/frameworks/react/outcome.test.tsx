// @vitest-environment dom
// `useOutcome`: pending, finished, repeated and aborted reads.

import { Component, type ReactNode, StrictMode } from 'react'
import { expect, test, vi } from 'vitest'
import { type Asked, useOutcome } from '../../../src/frameworks/react/index'
import { failed, type Outcome, ok } from '../../../src/index'
import { doing, openShop, show, shows } from './support'

interface Question {
  readonly id: string
  readonly signal: { readonly aborted: boolean }
  readonly answer: (outcome: Outcome<number>) => void
  readonly fail: (error: unknown) => void
}

/** A component that reads by id, and the reads that it has started. */
function asking() {
  const questions: Question[] = []
  const seen: Asked<number>[] = []
  const Ask = ({ id }: { id: string }) => {
    const asked = useOutcome(
      ({ signal }) => new Promise<Outcome<number>>((answer, fail) => questions.push({ id, signal, answer, fail })),
      [id],
    )
    seen.push(asked)
    return <b>{asked.kind === 'ok' ? asked.value : asked.kind}</b>
  }
  return { questions, seen, Ask }
}

test('a strong read is pending, and then has its value', async () => {
  const shop = await openShop()
  const Stock = () => {
    const stock = useOutcome(options => shop.stock.read(options), [])
    return <b>{stock.kind === 'ok' ? stock.value : stock.kind}</b>
  }
  await shows(await show(<Stock />), '10')
})

test('a new dependency starts a new read, and the old result is ignored', async () => {
  const { questions, seen, Ask } = asking()
  const { text, render } = await show(<Ask id="a" />)
  await doing(() => questions[0]!.answer(ok(1)))
  expect(text()).toBe('1')
  await render(<Ask id="b" />)
  expect(seen.at(-1)).toEqual({ kind: 'pending', last: ok(1) })
  await render(<Ask id="c" />)
  expect(questions.map(({ id, signal }) => [id, signal.aborted])).toEqual([
    ['a', true],
    ['b', true],
    ['c', false],
  ])
  await doing(() => questions[1]!.answer(ok(2)))
  expect(text()).toBe('pending')
  await doing(() => questions[2]!.answer(failed('no majority')))
  expect(text()).toBe('failed')
})

test('a re-render starts no read', async () => {
  const { questions, Ask } = asking()
  const { render } = await show(<Ask id="a" />)
  await render(<Ask id="a" />)
  expect(questions).toHaveLength(1)
})

test('unmounting aborts the read, and StrictMode uses the second one', async () => {
  const { questions, Ask } = asking()
  const { text, unmount } = await show(
    <StrictMode>
      <Ask id="a" />
    </StrictMode>,
  )
  expect(questions.map(({ signal }) => signal.aborted)).toEqual([true, false])
  await doing(() => questions[0]!.answer(ok(1)))
  expect(text()).toBe('pending')
  await doing(() => questions[1]!.answer(ok(2)))
  expect(text()).toBe('2')
  await unmount()
  expect(questions[1]!.signal.aborted).toBe(true)
})

class Boundary extends Component<{ children: ReactNode }, { message?: string }> {
  override state: { message?: string } = {}
  static getDerivedStateFromError = (error: Error) => ({ message: error.message })
  override render() {
    return this.state.message ?? this.props.children
  }
}

test('an error of the read reaches the error boundary', async () => {
  vi.spyOn(console, 'error').mockImplementation(() => undefined)
  const { questions, Ask } = asking()
  const { text } = await show(
    <Boundary>
      <Ask id="a" />
    </Boundary>,
  )
  await doing(() => questions[0]!.fail(new Error('closed')))
  expect(text()).toBe('closed')
})
