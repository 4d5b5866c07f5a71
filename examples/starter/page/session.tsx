import { client, user } from './client'

async function signIn(form: FormData) {
  const body = JSON.stringify(Object.fromEntries(form))
  const headers = { 'content-type': 'application/json' }
  const response = await fetch('/sign-in', { method: 'POST', headers, body }).catch(() => undefined)
  if (!response?.ok) return alert(response?.status === 401 ? 'Wrong name or password' : 'Cannot reach the server')
  localStorage.session = await response.text()
  location.reload()
}

async function signOut() {
  const { kind } = await client.signOut() // fails while changes are unsent
  if (kind !== 'ok' && confirm('Discard unsent changes?')) await client.signOut({ discard: true })
  if (!client.status().isSignedOut) return
  localStorage.removeItem('session')
  location.reload()
}

/** Also renews an expired session, which keeps the user's unsent changes. */
export function SignIn() {
  return (
    <form action={signIn}>
      <input name="user" placeholder="Name" defaultValue={user} readOnly={!!user} required />
      <input name="password" type="password" placeholder="Password" />
      <button type="submit">Sign in</button>
    </form>
  )
}

export function SignOut() {
  return (
    <form action={signOut}>
      {user} <button type="submit">Sign out</button>
    </form>
  )
}
