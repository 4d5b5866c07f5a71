// @vitest-environment dom
// Undo and redo buttons.

import { expect, test } from 'vitest'
import { undoOf } from '../../../src/edit/index'
import { useUndo } from '../../../src/frameworks/react/index'
import { doing, html, openShop, takeOver } from './support'

test('useUndo hydrates without steps, then follows the history', async () => {
  const shop = await openShop()
  function Undo() {
    const { canUndo, canRedo, undo } = useUndo(undoOf(shop, ['cart']))
    return (
      <button type="button" onClick={undo}>
        {[canUndo, canRedo].join()}
      </button>
    )
  }
  const page = html(<Undo />)
  shop.cart.change(cart => cart.add('milk'))
  const errors: unknown[] = []
  const screen = await takeOver(page, <Undo />, error => errors.push(error))
  expect([screen.text(), errors]).toEqual(['true,false', []])
  await doing(() => screen.element.querySelector('button')?.click())
  expect([screen.text(), shop.cart.value.size]).toEqual(['false,true', 0])
  expect(() => useUndo(shop as never)).toThrow('useUndo(undoOf(')
})
