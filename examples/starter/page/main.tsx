import { createRoot } from 'react-dom/client'
import { Root } from './app'
import './client' // so that Vite reloads the page after an edit of the schema, instead of creating a second client

const root = createRoot(document.querySelector('main') as HTMLElement)
addEventListener('hashchange', () => root.render(<Root />))
root.render(<Root />)
