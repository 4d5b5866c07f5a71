/** @jsxImportSource @solidjs/web */

// #region component
import { bindTextarea } from 'meldkit/editor/textarea'
import { createField, createStatus } from 'meldkit/solid'
import { onSettled } from 'solid-js'
import { shop } from './shop'

export function Shop() {
  const likes = createField(shop.likes)
  const title = createField(shop.title)
  const stock = createField(shop.stock)
  const status = createStatus(shop)

  let note!: HTMLTextAreaElement
  onSettled(() => bindTextarea(shop.note, note).destroy)

  return (
    <>
      <button type="button" onClick={() => shop.likes.change(edit => edit.increment())}>
        {likes()} likes
      </button>
      <b>{stock().kind === 'current' ? stock().value : 'Checking'}</b>
      <i>{status().data.likes?.isSynced ? 'Synced' : 'Syncing'}</i>
      <input value={title()} onInput={event => shop.title.change(edit => edit.set(event.target.value))} />
      <textarea ref={note} />
    </>
  )
}
// #endregion
