import { useField, useTextarea } from 'meldkit/react'
import { useEffect } from 'react'
import { type EventProps, user } from './client'

export function Note({ event }: EventProps) {
  const here = useField(event.here)
  useEffect(() => {
    if (user) event.here.change(here => here.set(user!))
  }, [event])
  return (
    <section>
      <h2>Shared note</h2>
      <textarea aria-label="Note" rows={4} ref={useTextarea(event.note, { readOnly: !user })} />
      <p>Here: {[...new Set(here.values())].sort().join(', ')}</p>
    </section>
  )
}
