/** A position is a voter's state together with the budget that it has left, packed into one integer. */
import type { Budget } from "./Bound.ts"
import { config } from "./Voter.ts"
import { type Move, type Sent, type VoterGraph, type VoterState, watch } from "./VoterGraph.ts"

export type Position = number

/** The place of each counter, which has two bits. `leaseTicks` are the ticks that fit into the watched lease. */
const shifts = { leaderTicks: 0, transfers: 2, restarts: 4, proposals: 6, rests: 8, leaseTicks: 10 } as const
const counterMax = 3
const stateShift = 12
const maxStates = 2 ** (31 - stateShift)

export function startPosition(state: VoterState, budget: Budget = {}): Position {
  let position = state.number << stateShift
  for (const [name, count] of Object.entries({ ...budget, leaseTicks: config.electionTicks - 1 })) {
    if (count > counterMax) throw new Error(`the budget of ${count} ${name} is above ${counterMax}`)
    position |= count << shifts[name as keyof typeof shifts]
  }
  return position
}

export const stateAt = (graph: VoterGraph, position: Position): VoterState => graph.states[position >> stateShift]!

/** Calls `visit` for each move that the budget allows. `news` are the move's messages that were not sent before. */
export type MovesFrom = (from: Position, visit: (to: Position, news: Sent, move: Move) => void) => void

/** The moves of voter `id` after the messages `sent`. */
export function movesAfter(graph: VoterGraph, id: number, sent: Sent): MovesFrom {
  const inbox = graph.inboxOf(id, sent)
  const isWatching = (sent & watch) !== 0n
  const unsent = ~sent
  const spend = (left: number, shift: number) =>
    left < 0 || ((left >> shift) & counterMax) === 0 ? -1 : left - (1 << shift)
  return (from, visit) => {
    const state = stateAt(graph, from)
    for (let i = 0; i <= inbox.length; i++) {
      for (const move of i < inbox.length ? graph.movesOn(state, inbox[i]!) : graph.ownMoves(state)) {
        let left = from & ((1 << stateShift) - 1)
        for (const cost of move.costs) left = spend(left, shifts[cost])
        if (isWatching && move.input.kind === "tick") left = spend(left, shifts.leaseTicks)
        if (left < 0 || (isWatching && move.input.kind === "watchedTick")) continue
        if (move.to.number >= maxStates) throw new Error(`the voters have more than ${maxStates} states`)
        visit((move.to.number << stateShift) | left, move.sent === 0n ? 0n : move.sent & unsent, move)
      }
    }
  }
}
