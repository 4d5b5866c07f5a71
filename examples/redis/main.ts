// `npm run redis`: `quorumKv` on five Redis servers, with two of them killed and the history checked.

import { setTimeout as wait } from 'node:timers/promises'
import { Redis } from 'ioredis'
import { checkRegister, historyRecorder, verdictText } from 'meldkit/check'
import { quorumKv, redisBackend } from 'meldkit/quorum'
import { missing } from '../../scripts/servers/programs'
import { startDurableRedis } from './servers'

const reason = missing('redis')
if (reason !== undefined) {
  console.error(reason)
  process.exit(2)
}

const { nodes, stop } = await startDurableRedis(5)
const connections = nodes.map(({ address }) => new Redis(`redis://${address}`).on('error', () => {}))
const backends = Object.fromEntries(connections.map((redis, at) => [`redis-${at + 1}`, redisBackend(redis)]))
const recorder = historyRecorder()
const outcomes = { ok: 0, failed: 0, unknown: 0 }
let isOver = false

async function client(name: string): Promise<void> {
  const kv = quorumKv<string>(backends, { read: 3, write: 3 })
  for (let count = 1; !isOver; count++) {
    const [key, input, isWrite] = [`key-${count % 3}`, `${name}.${count}`, Math.random() < 0.4]
    const call = recorder.invoke(name, isWrite ? { name: 'write', key, input } : { name: 'read', key })
    const outcome = await (isWrite ? kv.put(key, input) : kv.get(key))
    if (outcome.kind === 'ok') recorder.ok(call, isWrite ? {} : { output: outcome.value ?? null })
    else recorder[outcome.kind](call)
    outcomes[outcome.kind]++
  }
}

const clients = Array.from({ length: 8 }, (_, at) => client(`client-${at + 1}`))
for (const [action, done] of [
  ['kill', 'killed'],
  ['start', 'restarted'],
] as const) {
  for (const node of nodes.slice(0, 2)) {
    await wait(800)
    await node[action]()
    console.log(`${node.name} was ${done}.`)
  }
}
await wait(800)
isOver = true
await Promise.all(clients)
for (const redis of connections) redis.disconnect()
await stop()

const verdict = checkRegister(recorder.history())
console.log(`${outcomes.ok} ok, ${outcomes.failed} failed, ${outcomes.unknown} unknown`)
console.log(verdictText(verdict))
process.exitCode = verdict.kind === 'ok' ? 0 : 1
