import { useField } from 'meldkit/react'
import { manager } from '../schema'
import type { EventProps } from './client'

/** The rules read this set, so a change adds or removes orders on that user's devices. */
export function Staff({ event }: EventProps) {
  const names = [...useField(event.staff)].filter(name => name !== manager).sort()
  const add = (form: FormData) => void event.staff.change(staff => staff.add(`${form.get('name')}`))
  return (
    <section aria-label="Staff">
      <h2>Staff</h2>
      {names.map(name => (
        <p key={name} className="line">
          {name}
          <button type="button" onClick={() => event.staff.change(staff => staff.delete(name))}>
            Remove
          </button>
        </p>
      ))}
      <form action={add} className="line">
        <input name="name" placeholder="Name" required />
        <button type="submit">Add</button>
      </form>
    </section>
  )
}
