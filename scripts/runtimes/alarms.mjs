// The Durable Object of the example, which also prints a line after each alarm.

import { Shop as Example } from '../../examples/durable-object/worker.ts'

export { default } from '../../examples/durable-object/worker.ts'

export class Shop extends Example {
  #visitors = 0

  constructor(ctx, env) {
    super(ctx, env)
    this.storage = ctx.storage
  }

  fetch(request) {
    this.#visitors++
    return super.fetch(request)
  }

  async alarm() {
    await super.alarm()
    const { left } = this.storage.sql
      .exec("SELECT count(*) AS left FROM meldkit_records WHERE key LIKE '%actions/later/%'")
      .one()
    console.log(JSON.stringify({ left, visitors: this.#visitors }))
  }
}
