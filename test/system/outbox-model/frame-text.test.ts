import { expect, test } from 'vitest'
import { FrameWriter, frameHeaderBytes, isLastPiece } from '../../../src/runtime/connections/frame'
import { FrameText } from './frame-text'
import { tokenPattern } from './tokens'

test('the leak checks of the model find tokens that span pieces or parts', () => {
  const writer = new FrameWriter(frameHeaderBytes + 5)
  const piece = (flags: number, text: string) => writer.frames('piece', Uint8Array.of(flags, ...Buffer.from(text)))
  const frames = [
    piece(0, '<ok'),
    piece(1, '<no'),
    writer.frames('message', Buffer.from('<ok001>')),
    piece(0, '002>'),
    piece(1 | isLastPiece, '003>'),
    piece(1, 'next'),
  ].flat()
  const text = new FrameText()
  expect(frames.flatMap(frame => text.read(frame).match(tokenPattern) ?? [])).toEqual(['<ok001>', '<ok002>', '<no003>'])
})
