// A component that uses the store from shop.ts.

import { useField } from 'meldkit/react'
import { use } from 'react'
import { Button } from 'react-native'
import { opening } from './shop'

// #region likes
export function Likes() {
  const shop = use(opening)
  const likes = useField(shop.likes)
  return <Button title={`${likes} likes`} onPress={() => shop.likes.change(edit => edit.increment())} />
}
// #endregion
