// Shows the same room twice: through a plain WebSocket, and through one with datagrams.

import { open, type Transport } from 'meldkit/store'
import { webSocketWithDatagrams } from 'meldkit/transport/webrtc'
import { webSocket } from 'meldkit/transport/websocket'
import { type Game, newPlayer, type Point, prizeOf, schema, sight, size, stepMs } from './game'
import { withLoss } from './loss'

const find = <Found extends HTMLElement>(selector: string): Found => document.querySelector(selector) as Found

const slider = find<HTMLInputElement>('#loss')
const url = `ws://${location.host}/arena`
const name = `guest-${Math.random().toString(36).slice(2, 8)}`

interface View {
  readonly id: string
  readonly game: Game
  /** The ages of the bots' positions in each of the latest steps. */
  readonly ages: number[][]
}

async function openView(id: string, replica: string, transport: Transport): Promise<View> {
  const peers = [withLoss(transport, () => 100 * Math.random() < slider.valueAsNumber)]
  return { id, game: await open(schema, { replica, members: ['server'], peers }), ages: [] }
}

const playing = await openView('#datagrams', name, webSocketWithDatagrams(url))
const watching = await openView('#websocket', `camera-${name}`, webSocket(url))
let target: Point = { x: size / 2, y: size / 2 }
const player = newPlayer(playing.game, name, target)

for (const canvas of document.querySelectorAll('canvas'))
  canvas.onpointermove = ({ offsetX, offsetY }) => {
    target = { x: (offsetX * size) / canvas.clientWidth, y: (offsetY * size) / canvas.clientHeight }
  }

function draw({ id, game }: View): void {
  const pen = find<HTMLCanvasElement>(`${id} canvas`).getContext('2d') as CanvasRenderingContext2D
  const circle = ({ x, y }: Point, radius: number, color: string): void => {
    pen.fillStyle = color
    pen.beginPath()
    pen.arc(x, y, radius, 0, 2 * Math.PI)
    pen.fill()
  }
  pen.clearRect(0, 0, size, size)
  circle(player.position, sight, '#26324a')
  circle(player.coin, 5, '#fc3')
  circle(prizeOf(playing.game), 11, '#f6a')
  for (const [writer, position] of game.players.value)
    if (writer !== name && !writer.startsWith('camera-')) circle(position, 7, '#9ab')
  circle(player.position, 8, '#4d9')
}

/** The bots have the server's clock, so the ages are right only on its machine. */
function showAge({ id, game, ages }: View): void {
  const bots = [...game.players.value].filter(([writer]) => writer.startsWith('bot-'))
  ages.push(bots.map(([, { sentMs }]) => Date.now() - sentMs))
  if (ages.length > 5000 / stepMs) ages.shift()
  const sorted = ages.flat().sort((a, b) => a - b)
  const server = game.status().peers.server
  const route = server?.usesDatagrams ? 'as datagrams' : 'over the WebSocket'
  find(`${id} .age`).textContent = `${sorted[Math.floor(0.99 * sorted.length)] ?? '–'} ms`
  find(`${id} .status`).textContent = server?.isConnected ? `Positions arrive ${route}.` : 'Offline.'
}

setInterval(() => {
  player.step(target)
  watching.game.players.change(me => me.set({ ...player.position, sentMs: Date.now() }))
  for (const view of [playing, watching]) showAge(view)
  find('output').textContent = `${slider.value} %`
  find('#score').textContent = `${playing.game.score.value}`
  const winner = playing.game.prize.value.value?.winner ?? 'nobody'
  find('#winner').textContent = winner === name ? 'you' : winner
}, stepMs)

requestAnimationFrame(function frame() {
  for (const view of [playing, watching]) draw(view)
  requestAnimationFrame(frame)
})
