import { useEffect, useState } from 'react'

/** Installs the service worker. A new version waits for the user, since open pages need the old version's files. */
export function Installation() {
  const [isReady, setReady] = useState(false)
  const [update, setUpdate] = useState<ServiceWorker | null>(null)

  useEffect(() => {
    async function install() {
      const registration = await navigator.serviceWorker.register('/sw.js')
      let current = registration.active
      function check() {
        const { installing, waiting, active } = registration
        for (const worker of [installing, waiting, active]) worker?.addEventListener('statechange', check)
        if (active?.state !== 'activated') return // reloading earlier can crash the tab in Chromium
        current ??= active
        if (active !== current) return location.reload() // the user has updated, in this tab or another
        setReady(true)
        setUpdate(waiting)
      }
      registration.addEventListener('updatefound', check)
      check()
    }
    if (import.meta.env.PROD && 'serviceWorker' in navigator) install().catch(console.error)
  }, [])

  if (!update) return <small>{isReady && 'Ready to work offline'}</small>
  return (
    <button type="button" onClick={() => update.postMessage({ type: 'SKIP_WAITING' })}>
      Load the new version
    </button>
  )
}
