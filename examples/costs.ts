// Measures the wire sizes for the tables in docs/types/README.md and in the reference of `replicaId`.

import {
  type AnyCrdt,
  addWinsSet,
  causalLengthSet,
  change,
  disableWinsFlag,
  type Edit,
  enableWinsFlag,
  encode,
  gCounter,
  growOnlySet,
  lwwMap,
  lwwRegister,
  maxRegister,
  merge,
  minRegister,
  mvMap,
  mvRegister,
  orMap,
  pnCounter,
  presence,
  type Replica,
  removeWinsSet,
  replica,
  resettableCounter,
  struct,
} from 'meldkit'

const entries = 1000
const keyOf = (i: number): string => `item-${String(i).padStart(4, '0')}`

/** Returns the encoded bytes per entry for 1,000 entries. The writers alternate, with one change per entry. */
function bytesPerEntry<T extends AnyCrdt>(type: T, edit: (edit: Edit<T>, i: number) => void, writers: number): number {
  let all = replica(type, 'w0')
  let states = Array.from({ length: writers }, (_, w) => replica(type, `w${w}`))
  for (let i = 0; i < entries; i++) {
    const now = 1_760_000_000_000 + 1000 * i
    // 7 shares no factor with 1,000, so neighbouring keys have different writers and far-apart dots.
    const at = writers === 1 ? i : (7 * i) % entries
    states = states.map((state, w) => (w === i % writers ? change(type, state, e => edit(e, at), { now })[0] : state))
  }
  for (const state of states) all = merge(type, all, state)
  return Math.ceil(encode(type, all).length / entries)
}

const Names = addWinsSet<string>()
bytesPerEntry(Names, (names, i) => names.add(keyOf(i)), 1) // => 4
bytesPerEntry(Names, (names, i) => names.add(keyOf(i)), 3) // => 6

const Handled = growOnlySet<string>()
bytesPerEntry(Handled, (handled, i) => handled.add(keyOf(i)), 1) // => 3
bytesPerEntry(Handled, (handled, i) => handled.add(keyOf(i)), 3) // => 3

const Admins = removeWinsSet<string>()
bytesPerEntry(Admins, (admins, i) => admins.add(keyOf(i)), 1) // => 5
bytesPerEntry(Admins, (admins, i) => admins.add(keyOf(i)), 3) // => 7

const Stars = causalLengthSet<string>()
bytesPerEntry(Stars, (stars, i) => stars.add(keyOf(i)), 1) // => 4
bytesPerEntry(Stars, (stars, i) => stars.add(keyOf(i)), 3) // => 4

const Prices = orMap(lwwRegister(0))
bytesPerEntry(Prices, (prices, i) => prices.at(keyOf(i)).set(7), 1) // => 10
bytesPerEntry(Prices, (prices, i) => prices.at(keyOf(i)).set(7), 3) // => 13

const Owners = orMap(mvRegister<number>())
bytesPerEntry(Owners, (owners, i) => owners.at(keyOf(i)).set(7), 1) // => 7
bytesPerEntry(Owners, (owners, i) => owners.at(keyOf(i)).set(7), 3) // => 8

const Delays = orMap(maxRegister())
bytesPerEntry(Delays, (delays, i) => delays.at(keyOf(i)).raise(7), 1) // => 7
bytesPerEntry(Delays, (delays, i) => delays.at(keyOf(i)).raise(7), 3) // => 8

const Alerts = orMap(enableWinsFlag())
bytesPerEntry(Alerts, (alerts, i) => alerts.at(keyOf(i)).enable(), 1) // => 6
bytesPerEntry(Alerts, (alerts, i) => alerts.at(keyOf(i)).enable(), 3) // => 7

const Votes = orMap(pnCounter())
bytesPerEntry(Votes, (votes, i) => votes.at(keyOf(i)).increment(7), 1) // => 11
bytesPerEntry(Votes, (votes, i) => votes.at(keyOf(i)).increment(7), 3) // => 12

const Visits = orMap(gCounter())
bytesPerEntry(Visits, (visits, i) => visits.at(keyOf(i)).increment(7), 1) // => 11
bytesPerEntry(Visits, (visits, i) => visits.at(keyOf(i)).increment(7), 3) // => 12
const Unread = orMap(resettableCounter())
bytesPerEntry(Unread, (unread, i) => unread.at(keyOf(i)).increment(7), 1) // => 11
bytesPerEntry(Unread, (unread, i) => unread.at(keyOf(i)).increment(7), 3) // => 12
const Bids = orMap(minRegister())
bytesPerEntry(Bids, (bids, i) => bids.at(keyOf(i)).lower(7), 1) // => 7
bytesPerEntry(Bids, (bids, i) => bids.at(keyOf(i)).lower(7), 3) // => 8
const Doors = orMap(disableWinsFlag())
bytesPerEntry(Doors, (doors, i) => doors.at(keyOf(i)).disable(), 1) // => 6
bytesPerEntry(Doors, (doors, i) => doors.at(keyOf(i)).disable(), 3) // => 7

bytesPerEntry(Votes, (votes, i) => votes.create(keyOf(i)), 1) // => 5
bytesPerEntry(Votes, (votes, i) => votes.create(keyOf(i)), 3) // => 7

const Settings = lwwMap<number>()
bytesPerEntry(Settings, (settings, i) => settings.set(keyOf(i), 7), 1) // => 8
bytesPerEntry(Settings, (settings, i) => settings.set(keyOf(i), 7), 3) // => 12
const Seats = mvMap<number>()
bytesPerEntry(Seats, (seats, i) => seats.set(keyOf(i), 7), 1) // => 5
bytesPerEntry(Seats, (seats, i) => seats.set(keyOf(i), 7), 3) // => 7

const Cursors = orMap(presence<number>())
bytesPerEntry(Cursors, (cursors, i) => cursors.at(keyOf(i)).set(7), 1) // => 10
bytesPerEntry(Cursors, (cursors, i) => cursors.at(keyOf(i)).set(7), 3) // => 13

const Rows = orMap(struct({ title: lwwRegister(''), done: enableWinsFlag() }))
const fill = (rows: Edit<typeof Rows>, i: number): void => {
  rows.at(keyOf(i)).title.set('milk')
  rows.at(keyOf(i)).done.enable()
}
bytesPerEntry(Rows, fill, 1) // => 15
bytesPerEntry(Rows, fill, 3) // => 18

const Likes = pnCounter()
const increment = (likes: Replica<typeof Likes>) =>
  change(Likes, likes, edit => edit.increment(), { now: 1_760_000_000_000 })

/** Returns a different replica id of `length` characters for each number. */
const idOf = (number: number, length: number): string => String(number).padStart(length, 'w')

function bytesPerWriter(idLength: number): number {
  const bytesOf = (writers: number): number => {
    let all = replica(Likes, 'reader')
    for (let w = 0; w < writers; w++) all = merge(Likes, all, increment(replica(Likes, idOf(w, idLength)))[0])
    return encode(Likes, all).length
  }
  return Math.round((bytesOf(101) - bytesOf(1)) / 100)
}

function bytesPerIncrement(idLength: number): number {
  const [likes] = increment(replica(Likes, idOf(0, idLength)))
  const [, delta] = increment(likes)
  return encode(Likes, delta).length
}

bytesPerWriter(4) // => 29
bytesPerIncrement(4) // => 50

// A store's default id is a random name and the time of its start.
bytesPerWriter(30) // => 55
bytesPerIncrement(30) // => 76

// The length of a UUID.
bytesPerWriter(36) // => 61
bytesPerIncrement(36) // => 82
