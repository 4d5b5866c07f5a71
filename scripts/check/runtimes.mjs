// `node scripts/check/runtimes.mjs [-- NAME…]`, after `npm run build`: runs dist/ on Bun, Deno and workerd, and on Node
// with better-sqlite3. It tests what docs/runtimes.md lists.

import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { pathToFileURL } from 'node:url'
import { buildSync } from 'esbuild'
import { WebSocket } from 'ws'
import { root, runNpm } from '../ensure-install.mjs'
import { installApart } from '../install-apart.mjs'
import { shareOf } from '../turns.mjs'

assert.ok(existsSync(join(root, 'dist')), 'Run "npm run build" first.')
const packageOf = {
  bun: 'bun@1.5.0',
  deno: 'deno@2.9.6',
  workerd: 'workerd@1.20261211.1',
  node: 'better-sqlite3@12.11.1',
}
const names = process.argv.length > 2 ? process.argv.slice(2) : shareOf('runtimes', Object.keys(packageOf))
for (const name of names)
  assert.ok(Object.hasOwn(packageOf, name), `Expected one of ${Object.keys(packageOf).join(', ')}, got ${name}.`)
if (names.length === 0) process.exit(0)
const packages = names.map(name => packageOf[name])
const modules = installApart('runtimes', packages)
assert.ok(modules, `Cannot install ${packages.join(', ')}. Is the package registry reachable?`)

// Bun and Deno would follow the paths of our tsconfig.json to src/, so the programs run in a folder with a copy of the
// package.
const folder = mkdtempSync(join(tmpdir(), 'meldkit-runtimes-'))
const children = new Set()
process.on('exit', () => {
  for (const child of children) child.kill('SIGKILL')
  rmSync(folder, { recursive: true, force: true, maxRetries: 5 })
})
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(1))
const copy = (from, to) => cpSync(join(root, from), join(folder, to), { recursive: true })
for (const path of ['dist', 'package.json']) copy(path, `node_modules/meldkit/${path}`)
for (const path of ['node_modules/immer', 'node_modules/ws', 'examples/durable-object', 'scripts/runtimes'])
  copy(path, path)
symlinkSync(join(root, 'node_modules/zod'), join(folder, 'node_modules/zod'))
symlinkSync(join(modules, 'better-sqlite3'), join(folder, 'node_modules/better-sqlite3'))

function bundle(source, target, options = { packages: 'external' }) {
  const outfile = join(folder, target)
  buildSync({ entryPoints: [join(folder, source)], outfile, bundle: true, format: 'esm', ...options })
  return outfile
}
const load = file => import(pathToFileURL(file).href)
const program = bundle('scripts/runtimes/program.mjs', 'program.mjs')
const { schema } = await load(bundle('examples/durable-object/schema.ts', 'schema.mjs'))
const { callsOf, issueToken, open } = await load(join(folder, 'node_modules/meldkit/dist/store.node.js'))
const { webSocket } = await load(join(folder, 'node_modules/meldkit/dist/transport/websocket.node.js'))

const SECRET = 'a secret of 32 random characters'
const env = { ...process.env, SECRET, DO_NOT_TRACK: '1', DENO_NO_UPDATE_CHECK: '1', DENO_DIR: join(folder, 'deno-dir') }
env.BUN_RUNTIME_TRANSPILER_CACHE_PATH = '0'
delete env.NODE_OPTIONS
const patience = { deadline: '60s' }

/** Install scripts are off, so this finds the program in the package for this platform. */
const binary = (scope, path) => join(modules, scope, readdirSync(join(modules, scope)).sort()[0], path)

/** Optimization and unused extensions would take most of the time of this script. */
function compileBetterSqlite() {
  const cwd = join(modules, 'better-sqlite3')
  if (existsSync(join(cwd, 'build/Release/better_sqlite3.node'))) return
  const without = ['FTS3', 'FTS4', 'FTS5', 'GEOPOLY', 'RTREE'].map(name => `-USQLITE_ENABLE_${name}`)
  Object.assign(process.env, { CFLAGS: `-O0 ${without.join(' ')}`, CXXFLAGS: '-O0 -w' })
  assert.equal(runNpm(['run', '--silent', 'build-release'], { cwd, stdio: ['ignore', 'ignore', 'inherit'] }), 0)
}

function start(name, [file, ...args], variables = {}) {
  const cwd = join(folder, name)
  mkdirSync(join(cwd, 'data'), { recursive: true })
  // The limit only ends a program that hangs.
  const stdio = ['pipe', 'pipe', 'inherit']
  const child = spawn(file, args, { cwd, env: { ...env, ...variables }, stdio, timeout: 180_000 })
  children.add(child)
  const ended = once(child, 'exit').finally(() => children.delete(child))
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]()
  async function nextLine() {
    const { value } = await lines.next()
    assert.ok(value, `The server on ${name} has ended.`)
    return JSON.parse(value)
  }
  return {
    ended,
    kill: () => child.kill('SIGKILL') && ended,
    nextLine,
    send: line => child.stdin.write(`${line}\n`),
    nextUrl: async () => `ws://127.0.0.1:${(await nextLine()).port}`,
  }
}

const succeeds = async ({ ended }) => assert.deepEqual(await ended, [0, null])
const tokenFor = (name, shop) => issueToken(SECRET, { name, expiresIn: '1h', claims: { shop } })
let clients = 0

async function connect(url, shop, options) {
  const replica = `client-${clients++}`
  const peers = [webSocket(`${url}/${shop}`, { WebSocket })]
  return open(schema, { replica, peers, credentials: await tokenFor(replica, shop), ...options })
}

/** Resolves to what a new client receives. */
async function stateAt(url, shop) {
  const store = await connect(url, shop)
  assert.equal((await store.synced(patience)).kind, 'ok')
  const stock = await store.stock.read(patience)
  assert.equal(stock.kind, 'ok')
  await store.close()
  return { cart: store.cart.value, stock: stock.value }
}

/** A change of several frames and a sale get from one server to the other, which may be the same. */
async function checkSync(url, otherUrl = url) {
  const [store, item] = [await connect(url, 'sync'), 'x'.repeat(300_000)]
  assert.equal((await store.cart.change(cart => cart.add(item)).reached('majority', patience)).kind, 'ok')
  assert.equal((await store.stock.update(left => left - 1, patience)).kind, 'ok')
  const { cart, stock } = await stateAt(otherUrl, 'sync')
  assert.deepEqual([cart.has(item), stock], [true, 999])
  await store.close()

  let stranger
  const reason = await new Promise(resolve => {
    stranger = connect(otherUrl, 'sync', {
      replica: 'eve',
      credentials: () => tokenFor('eve', 'another'),
      onRefused: (_, why) => resolve(why),
    })
  })
  assert.match(reason, /not authorized/)
  await (await stranger).close()
}

/**
 * Kills the server once per round while a client writes. A round's `after` counts sales; without it, the server kills
 * itself.
 */
async function checkKills(rounds, startServer) {
  const added = []
  let [sold, unknown] = [0, 0]
  for (const round of [...rounds, { isLast: true }]) {
    const server = startServer(round)
    const url = await server.nextUrl()
    const { cart, stock } = await stateAt(url, 'kills')
    assert.deepEqual(
      added.filter(item => !cart.has(item)),
      [],
    )
    assert.ok(1000 - stock >= sold && 1000 - stock <= sold + unknown, `${sold} were sold, but the stock is ${stock}.`)
    if (round.isLast) return server.kill()

    // Closing reports the changes that were in flight.
    const store = await connect(url, 'kills', { onError() {} })
    const killed = new AbortController()
    const until = { ...patience, signal: killed.signal }
    void server.ended.then(() => killed.abort())
    const [addedBefore, soldBefore] = [added.length, sold]
    async function add(lane) {
      for (let i = 0; !killed.signal.aborted; i++) {
        const item = `${clients} ${lane} ${i}`
        if ((await store.cart.change(cart => cart.add(item)).reached('majority', until)).kind === 'ok') added.push(item)
      }
    }
    async function sell() {
      while (!killed.signal.aborted) {
        if ((await store.stock.update(left => left - 1, until)).kind !== 'ok') unknown++
        else sold++
        if (sold - soldBefore >= round.after && added.length > addedBefore) void server.kill()
      }
    }
    await Promise.all([add(1), add(2), add(3), sell()])
    assert.deepEqual(await server.ended, [null, 'SIGKILL'])
    assert.ok(added.length > addedBefore && sold > soldBefore, 'The server was killed before it confirmed anything.')
    // The client has no storage, so nothing can send its changes again.
    await store.close()
  }
}

async function checkRuntime(name, runner, driver) {
  const run = (command, ...args) => start(name, [...runner, program, command, driver, ...args])
  await succeeds(run('storage'))
  const server = run('server')
  const url = await server.nextUrl()
  await checkSync(url)
  // Other tests cover Node as a client and in a cluster.
  if (name !== 'node') {
    await succeeds(run('client', `${url}/own`, await tokenFor('ann', 'own')))
    const { cart, stock } = await stateAt(url, 'own')
    assert.deepEqual([cart.has(driver), stock], [true, 999])
    const cluster = run('cluster')
    await checkSync(await cluster.nextUrl(), await cluster.nextUrl())
    await cluster.kill()
  }
  await server.kill()
  await checkKills([{ after: 10 }, { commits: 80 }], ({ commits }) => run('server', ...(commits ? [commits] : [])))
}

/** The server takes writes with `fitting` MiB of other data, pauses them with `excess` MiB, and then resumes. */
async function checkMemory(server, { limit, fitting, excess, advice }) {
  const store = await connect(await server.nextUrl(), 'memory', { onError() {} })
  const keep = mebibytes => {
    server.send(mebibytes)
    return server.nextLine()
  }
  const add = item => store.cart.change(cart => cart.add(item))
  await keep(fitting)
  assert.equal((await add('fits').reached('accepted', patience)).kind, 'ok')
  assert.deepEqual(await keep(excess), { errors: [], budget: (3 / 8) * limit })
  const paused = add('waits')
  assert.equal((await paused.reached('accepted', { deadline: '2s' })).kind, 'unknown')
  assert.match((await keep(0)).errors.join(), advice)
  assert.equal((await paused.reached('accepted', patience)).kind, 'ok')
  await store.close()
  await server.kill()
}

/** Kills the server while two follow-ups wait. The next server must run both without a visitor. */
async function checkAlarms(startServer) {
  const first = startServer()
  const store = await connect(await first.nextUrl(), 'alarms')
  const holds = await Promise.all([3000, 2000].map(ms => callsOf(store).hold({ ms }, patience)))
  await first.kill()
  for (const { kind } of holds) assert.equal(kind, 'ok')
  await store.close()

  const second = startServer()
  const url = await second.nextUrl()
  let alarm = await second.nextLine()
  while (alarm.left > 0) alarm = await second.nextLine()
  assert.deepEqual(alarm, { left: 0, visitors: 0 })
  assert.equal((await stateAt(url, 'alarms')).stock, 1000)
  await second.kill()
}

/** The server rejects a change that exceeds the limits of the example. */
async function checkLimits(url) {
  const store = await connect(url, 'limits', { onRejected() {} })
  const outcome = await store.cart.change(cart => cart.add('x'.repeat(5_000_000))).reached('accepted', patience)
  assert.equal(outcome.kind, 'failed')
  assert.match(outcome.reason, /BytesMax/)
  await store.close()
}

async function checkWorkerd() {
  const serve = [binary('@cloudflare', 'bin/workerd'), 'serve', 'workerd.capnp', '--socket-addr=http=127.0.0.1:0']
  const run = () => start('workerd', [...serve, '--control-fd=1'])
  const bundleWorker = source => bundle(source, 'workerd/worker.js', { conditions: ['workerd'] })
  copy('examples/durable-object/workerd.capnp', 'workerd/workerd.capnp')

  bundleWorker('scripts/runtimes/storage.mjs')
  const checker = run()
  assert.equal(await (await fetch((await checker.nextUrl()).replace('ws', 'http'))).text(), 'ok')
  await checker.kill()

  bundleWorker('examples/durable-object/worker.ts')
  const server = run()
  const url = await server.nextUrl()
  await checkSync(url)
  await checkLimits(url)
  await server.kill()
  await checkKills([{ after: 10 }, { after: 3 }], run)

  bundleWorker('scripts/runtimes/alarms.mjs')
  await checkAlarms(run)
}

const denoFlags = ['--no-prompt', '--cached-only', '--node-modules-dir=manual', '-RWE', '--allow-net=127.0.0.1']
const checks = {
  async bun() {
    const bun = [binary('@oven', 'bin/bun'), '--no-install']
    await checkRuntime('bun', bun, 'bun:sqlite')
    // Bun ignores this flag.
    const server = start('bun', [...bun, '--max-old-space-size=64', program, 'memory', 'bun:sqlite', '1024'])
    await checkMemory(server, { limit: 1024, fitting: 300, excess: 800, advice: /machine or container/ })
  },
  async deno() {
    const deno = [binary('@deno', 'deno'), 'run', ...denoFlags]
    await checkRuntime('deno', deno, 'node:sqlite')
    const [flag, memory] = ['--max-old-space-size=256', [program, 'memory', 'node:sqlite']]
    const sizes = { limit: 256, fitting: 120, excess: 195, advice: /--v8-flags=--max-old-space-size/ }
    const sys = '--allow-sys=systemMemoryInfo'
    await checkMemory(start('deno', [...deno, sys, `--v8-flags=${flag}`, ...memory]), sizes)
    await checkMemory(start('deno', [...deno, ...memory], { DENO_V8_FLAGS: flag }), sizes)
  },
  workerd: checkWorkerd,
  node() {
    compileBetterSqlite()
    return checkRuntime('node', [process.execPath], 'better-sqlite3')
  },
}

for (const name of names) {
  await checks[name]()
  console.log(`${name}: ok`)
}
