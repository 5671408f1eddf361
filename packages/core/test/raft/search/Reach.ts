/**
 * A reach is the set of positions that one voter can be in, given the messages that were sent so far. It contains every
 * position to which the voter can move without sending a new message. No other voter can notice such a move.
 */
import { movesAfter, type Position, stateAt } from "./Position.ts"
import type { Facts } from "./rules.ts"
import { type Sent, type VoterGraph, watch } from "./VoterGraph.ts"

export interface Reach {
  readonly number: number
  readonly id: number
  /** The messages from and to this voter. */
  readonly sent: Sent
  /** Ascending. */
  readonly positions: Int32Array
  /** The different facts of the positions. Equal lists are the same object. */
  readonly facts: { readonly number: number; readonly list: ReadonlyArray<Facts> }
  /** For each set of new messages that one move can send, the positions after such a move. */
  exits: ReadonlyMap<Sent, ReadonlyArray<Position>> | undefined
  sendings: ReadonlyArray<Sending> | undefined
  afterReceiving: Map<Sent, Reach> | undefined
}

export interface Sending {
  readonly news: Sent
  readonly to: Reach
  /** True if the sender keeps all its positions. The sending then only adds possibilities, so its moment is irrelevant. */
  readonly isFree: boolean
}

export class Reaches {
  private count = 0
  /** By the messages and a hash of 64 bits of the positions, or of the positions from which the reach was computed. */
  private readonly known = new Map<string, Reach>()
  private readonly factNumbers = new Map<Facts, number>()
  private readonly factLists = new Map<string, Reach["facts"]>()
  private readonly graph: VoterGraph

  constructor(graph: VoterGraph) {
    this.graph = graph
  }

  /** The reach of a voter that is in one of the positions `from`, which are ascending. */
  of(id: number, from: Int32Array, sent: Sent): Reach {
    const keyOf = (positions: Int32Array) => `${sent.toString(32)} ${Bun.hash(positions).toString(32)}`
    const key = keyOf(from)
    const known = this.known.get(key)
    if (known !== undefined) return known
    const found = new Set(from)
    const exits = new Map<Sent, Array<Position>>()
    const movesFrom = movesAfter(this.graph, id, sent)
    const visit = (to: Position, news: Sent) => (news === 0n ? found.add(to) : exits.getOrInsert(news, []).push(to))
    for (const position of found) movesFrom(position, visit)
    const positions = new Int32Array([...found]).sort()
    const reach = this.known.getOrInsertComputed(keyOf(positions), () => ({
      number: this.count++,
      id,
      sent,
      positions,
      facts: this.factsAt(positions),
      exits,
      sendings: undefined,
      afterReceiving: undefined
    }))
    this.known.set(key, reach)
    return reach
  }

  sendingsOf(reach: Reach): ReadonlyArray<Sending> {
    reach.sendings ??= [...reach.exits!].map(([news, positions]) => {
      const to = this.of(reach.id, new Int32Array([...new Set(positions)]).sort(), reach.sent | news)
      // The watch is never free, because it limits the ticks of all voters.
      return { news, to, isFree: (news & watch) === 0n && includes(to.positions, reach.positions) }
    })
    reach.exits = undefined
    return reach.sendings
  }

  /** The reach after another voter has sent `news`. */
  after(reach: Reach, news: Sent): Reach {
    const part = this.graph.partOf(reach.id, news)
    if (part === 0n) return reach
    reach.afterReceiving ??= new Map()
    return reach.afterReceiving.getOrInsertComputed(part, () => this.of(reach.id, reach.positions, reach.sent | part))
  }

  private factsAt(positions: Int32Array): Reach["facts"] {
    const all = new Set<Facts>()
    for (const position of positions) all.add(stateAt(this.graph, position).facts)
    const list = [...all]
    const numbers = list.map((facts) => this.factNumbers.getOrInsert(facts, this.factNumbers.size))
    return this.factLists.getOrInsert(numbers.sort().join(), { number: this.factLists.size, list })
  }
}

/** Both arrays are ascending. */
function includes(all: Int32Array, some: Int32Array): boolean {
  let at = 0
  for (const item of some) {
    while (at < all.length && all[at]! < item) at++
    if (all[at] !== item) return false
  }
  return true
}
