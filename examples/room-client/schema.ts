// The schema that the page and the server of docs/room-client.md share.

import { eventual, pnCounter } from 'meldkit'

export const schema = { likes: eventual(pnCounter()) }
