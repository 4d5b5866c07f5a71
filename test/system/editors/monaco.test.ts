import { expect } from 'vitest'
import { eventually, given, settled } from './support/checks'
import { compositionScenarios } from './support/composition-scenarios'
import { scenarios } from './support/scenarios'
import { editorSuite } from './support/suite'

const scenario = editorSuite('monaco')

for (const name of [
  'a composition is sent, while typing at the same position waits',
  'undo and redo by menu',
  ...Object.keys(compositionScenarios),
])
  scenario(`without EditContext: ${name}`, async room => {
    await room.alice.page.evaluate(() => {
      tab.unmount(tab.editor)
      code.next = { editContext: false }
      tab.editor = tab.mount()
    })
    await scenarios[name]!(room)
  })

scenario('setValue and "replace all" keep concurrent edits in place', async room => {
  const { alice } = room
  await given(room, `${'x\n'.repeat(600)}tea${'\nx'.repeat(600)}`)
  await alice.setOnline(false)
  room.write(1202, '-')
  await alice.page.evaluate(() => {
    const { editor, model } = code
    const matches = model.findMatches('x', false, false, true, null, false, 2000)
    editor.executeEdits(
      '',
      matches.map(({ range }) => ({ range, text: 'y' })),
    )
    model.setValue(`<${model.getValue().replaceAll('\n', '\r\n')}>`)
  })
  await alice.setOnline(true)
  await settled(room, `<${'y\n'.repeat(600)}te-a${'\ny'.repeat(600)}>`)
})

scenario("several cursors outlive a remote edit, and Monaco's commands undo through the store", async room => {
  const { page } = room.alice
  await given(room, 'a\nb')
  await room.alice.select(0)
  await page.evaluate(() => code.editor.setSelections([1, 2].map(line => new code.monaco.Selection(line, 2, line, 2))))
  room.write(1, '1')
  await settled(room, 'a1\nb')
  await room.alice.type('x')
  await settled(room, 'ax1\nbx')
  room.write(0, '2')
  await settled(room, '2ax1\nbx')
  await page.evaluate(() => code.editor.trigger('menu', 'undo', null))
  await settled(room, '2a1\nb')
  expect(await page.evaluate(() => [code.model.canUndo(), code.model.canRedo()])).toEqual([false, true])
  await page.evaluate(() => code.model.redo())
  await settled(room, '2ax1\nbx')
  await page.evaluate(() => tab.editor.unbind?.())
  expect(await page.evaluate(() => code.model.canUndo())).toBe(false)
})

for (const source of ['editor', 'model'])
  scenario(`a listener of the ${source} may answer an edit with an edit`, async room => {
    await room.alice.page.evaluate(source => {
      const { editor, model } = code
      const answer = () =>
        model.getValue().endsWith('?') &&
        model.applyEdits([{ range: model.getFullModelRange().collapseToEnd(), text: '!' }])
      if (source === 'editor') editor.onDidChangeModelContent(answer)
      else model.onDidChangeContent(answer)
    }, source)
    room.write(0, 'tea?')
    await settled(room, 'tea?!')
    await room.alice.select(5)
    await room.alice.type('?')
    await settled(room, 'tea?!?!')
  })

scenario('the binding stays with its model while the editor shows another', async room => {
  const { alice, bob } = room
  await Promise.all([alice.select(0), bob.select(0)])
  for (const user of [alice, bob]) await eventually(user.carets).toHaveLength(1)
  await alice.page.evaluate(() => code.editor.setModel(code.monaco.editor.createModel('other')))
  for (const user of [alice, bob]) await eventually(user.carets).toEqual([])
  await Promise.all([alice.type('x'), bob.type('tea')])
  await settled(room, 'tea')
  await alice.page.evaluate(() => code.editor.setModel(code.model))
  await alice.select(3)
  for (const user of [alice, bob]) await eventually(user.carets).toHaveLength(1)
  await alice.page.evaluate(() => code.model.dispose())
  await bob.type('m')
  await eventually(alice.stored).toBe('team')
  await eventually(bob.carets).toEqual([])
})

scenario("the application's own read-only setting holds", async room => {
  const { alice } = room
  await alice.select(0)
  await alice.type('a')
  await settled(room, 'a')
  await alice.page.evaluate(() => code.editor.updateOptions({ readOnly: true }))
  await alice.press('ControlOrMeta+z')
  room.write(0, 'te')
  await settled(room, 'tea')
  await alice.page.evaluate(() => tab.editor.unbind?.())
  expect(await alice.page.evaluate(() => code.editor.getRawOptions().readOnly)).toBe(true)
})

scenario('the option readOnly locks the editor until the binding ends', async ({ alice: { page } }) => {
  const isLocked = () => page.evaluate(() => code.editor.getRawOptions().readOnly)
  await page.evaluate(() => {
    tab.editor = tab.mount({ readOnly: true })
  })
  await eventually(isLocked).toBe(true)
  await page.evaluate(() => tab.editor.unbind?.())
  expect(await isLocked()).toBe(false)
})

scenario('a byte order mark counts as a character', async room => {
  await given(room, '\uFEFFtea')
  await room.alice.page.evaluate(() => void tab.mount())
  await settled(room, '\uFEFFtea')
})

scenario('a second binding of one model, and a missing editor, are refused', async ({ alice: { page } }) => {
  await expect(page.evaluate(() => code.bindMonaco(tab.handle, code.editor))).rejects.toThrow('already bound')
  await expect(page.evaluate(() => code.bindMonaco(tab.handle, code.model as never))).rejects.toThrow(
    'expected a code editor',
  )
})
