import { useStatus } from 'meldkit/react'
import type { TransferProgress } from 'meldkit/store'
import type { EventProps } from './client'
import { SignIn } from './session'

function Transfer({ label, doneBytes, totalBytes }: TransferProgress & { label: string }) {
  return (
    <label>
      {label} <progress value={doneBytes} max={totalBytes} />
    </label>
  )
}

export function Sync({ event }: EventProps) {
  const { server, firstSync, upload, download, refused, isRefusedForGood, storage } = useStatus(event)
  return (
    <div className="sync" role="status">
      <b>{Object.values(refused)[0] ?? (server.isConnected ? 'Online' : 'Offline')}</b>
      {server.pending > 0 && <span>Changes to send: {server.pending}</span>}
      {server.isConnected && server.pending === 0 && (
        <span>{firstSync.isDone && !download ? 'Up to date' : 'Syncing'}</span>
      )}
      {upload && <Transfer label="Sending" {...upload} />}
      {download && <Transfer label="Receiving" {...download} />}
      {storage.kind === 'failing' && <output>This device cannot save changes.</output>}
      {isRefusedForGood && <SignIn />}
    </div>
  )
}
