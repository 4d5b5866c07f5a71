/**
 * The datagrams of one link. Each is a frame with one weak message. Its checksum covers the instances of both peers
 * instead of a sequence number. Anything else is dropped, like a lost datagram.
 */

import { DecodeError } from '../../codec/format'
import { datagramBytesMax } from '../../protocol/base/traffic'
import { isShortWeakMessage } from '../../protocol/wire/wire'
import type { ConnectionHandlers } from '../adapter'
import { checkFrame, frameHeaderBytes, frameOf } from './frame'
import type { Link } from './link'

/** No more datagrams of one link wait for the node. */
const waitingMax = 128

const numberOf = ({ life, setup }: Link): number => (life ^ setup.self.life) >>> 0

export function sendDatagram(link: Link, message: Uint8Array): void {
  link.connection.sendDatagram?.(frameOf('message', numberOf(link), message))
}

/** Returns the handlers that a link has if its connection offers datagrams. */
export function datagramHandlers(link: Link): Pick<ConnectionHandlers, 'datagram' | 'setDatagrams'> {
  const { events, timers, host } = link.setup
  let waiting = 0

  function datagram(bytes: Uint8Array): void {
    const message = bytes.subarray(frameHeaderBytes)
    if (link.stage !== 'open' || waiting >= waitingMax || !isShortWeakMessage(message)) return
    try {
      checkFrame(bytes, numberOf(link), datagramBytesMax)
      events.message(link.name, message, link.codec)
    } catch (error) {
      if (!(error instanceof DecodeError)) link.fail(error)
    }
    if (++waiting === waitingMax / 2)
      timers.soon(() => {
        waiting = 0
      })
  }

  function setDatagrams(areWorking: boolean): void {
    link.framing.hasDatagrams = areWorking
    if (link.stage === 'open') host?.settled()
  }

  return { datagram, setDatagrams }
}
