// The schema of the server and its clients.

import { addWinsSet, eventual, register, strong } from 'meldkit'

export const schema = { cart: eventual(addWinsSet<string>()), stock: strong(register(1000)) }
