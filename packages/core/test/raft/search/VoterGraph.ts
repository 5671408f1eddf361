/**
 * The states of single voters and the moves between them, computed on demand. A voter's reaction depends only on its
 * state and the input, so Raft runs once for each such pair, however many states of the group contain it.
 */
import { type Message, MessageType } from "../../../src/raft/message.ts"
import type { Bound, Budget } from "./Bound.ts"
import { copyOf, fingerprintOf } from "./objectGraph.ts"
import { type Facts, factsOf } from "./rules.ts"
import { type Input, Voter, voterIds } from "./Voter.ts"

/** A set of messages, with one bit for each message's number. */
export type Sent = bigint
/** The start of the watched lease concerns every voter, so it counts as message 0, which is sent to all of them. */
export const watch: Sent = 1n

export interface VoterState {
  readonly number: number
  readonly voter: Voter
  /** Equal facts are the same object. */
  readonly facts: Facts
  /** The moves for each message, by the message's number. */
  readonly onMessage: Array<ReadonlyArray<Move> | undefined>
  ownMoves: ReadonlyArray<Move> | undefined
}

export interface Move {
  readonly input: Input
  readonly crashes: boolean
  readonly costs: ReadonlyArray<keyof Budget>
  readonly to: VoterState
  readonly sent: Sent
}

export class VoterGraph {
  readonly states: Array<VoterState> = []
  /** The voters at the start, and the messages that can still arrive then. */
  readonly start: { readonly group: ReadonlyArray<VoterState>; readonly sent: Sent }
  private readonly messages: Array<Message | undefined> = [undefined]
  private readonly messageBits = new Map<string, Sent>()
  /** For each voter's id, the messages from and to that voter. */
  private readonly concerns = new Map(voterIds.map((id) => [id, watch]))
  private readonly statesByPrint = new Map<string, VoterState>()
  private readonly factsByPrint = new Map<string, Facts>()
  private readonly bound: Bound

  constructor(bound: Bound) {
    this.bound = bound
    const voters = voterIds.map((id) => new Voter(id))
    const sent: Array<Message> = []
    if (bound.start !== "new") {
      voters[0]!.node.campaign()
      sent.push(...voters[0]!.handle({ kind: "tick" }, false))
    }
    for (const message of sent) {
      if (bound.start === "oneBehind" && message.to === 3) continue
      sent.push(...voters[message.to - 1]!.handle({ kind: "receive", message }, false))
    }
    if (bound.start !== "new" && !voters[0]!.node.committedInOwnTerm) throw new Error("voter 1 was not elected")
    // Late messages of the first election are left to the searches that start with a new group.
    const appends = sent.filter(
      (m) => (m.type === MessageType.append || m.type === MessageType.appendResponse) && !bound.isLost?.(m)
    )
    this.start = { group: voters.map((voter) => this.stateOf(voter)), sent: this.setOf(appends) }
  }

  /** The part of `sent` that is from or to a voter. */
  partOf(id: number, sent: Sent): Sent {
    return sent & this.concerns.get(id)!
  }

  /** The numbers of the messages in `sent` that are addressed to a voter. */
  inboxOf(id: number, sent: Sent): ReadonlyArray<number> {
    const digits = sent.toString(2)
    const inbox: Array<number> = []
    for (let number = 1; number < digits.length; number++) {
      if (digits[digits.length - 1 - number] === "1" && this.messages[number]!.to === id) inbox.push(number)
    }
    return inbox
  }

  movesOn(state: VoterState, message: number): ReadonlyArray<Move> {
    state.onMessage[message] ??= this.movesFor(state, { kind: "receive", message: this.messages[message]! })
    return state.onMessage[message]
  }

  /** The moves that need no message. */
  ownMoves(state: VoterState): ReadonlyArray<Move> {
    const { id, isLeader } = state.facts
    state.ownMoves ??= [
      ...this.movesFor(state, { kind: "restart" }, "restarts"),
      ...this.movesFor(state, { kind: "rest" }, "rests"),
      ...(isLeader
        ? [
            ...this.movesFor(state, { kind: "tick" }, "leaderTicks"),
            ...this.movesFor(state, { kind: "watchedTick" }, "leaderTicks"),
            ...this.movesFor(state, { kind: "propose" }, "proposals"),
            ...this.movesFor(state, { kind: "transfer", to: id }),
            ...(this.bound.transferees ?? []).flatMap((to) =>
              this.movesFor(state, { kind: "transfer", to }, "transfers")
            )
          ]
        : this.movesFor(state, { kind: "tick" }))
    ]
    return state.ownMoves
  }

  /** The move for an input. If the voter syncs, also the move in which it crashes before the sync. */
  private movesFor(from: VoterState, input: Input, ...costs: ReadonlyArray<keyof Budget>): ReadonlyArray<Move> {
    const move = this.move(from, input, false, costs)
    if (move === undefined || (move.to === from && move.sent === 0n)) return []
    const syncs = fingerprintOf(from.voter.disk) !== fingerprintOf(move.to.voter.disk)
    const crash = syncs ? this.move(from, input, true, [...costs, "restarts"]) : undefined
    // A watched leader that has stepped down has no lease. The search covers the same steps without the watch.
    const isNeeded = ({ to: { voter, facts } }: Move) => !voter.isWatched || facts.isLeader || facts.error !== undefined
    return (crash === undefined ? [move] : [move, crash]).filter(isNeeded)
  }

  /** Returns undefined if the move exceeds the bound. */
  private move(from: VoterState, input: Input, crashes: boolean, costs: Move["costs"]): Move | undefined {
    const { budgets, isLost, lastTerm, timeouts } = this.bound
    const { id, error, isLeader } = from.facts
    if (error !== undefined || costs.some((cost) => !budgets[id]?.[cost])) return undefined
    const voter = copyOf(from.voter)
    const messages = voter.handle(input, crashes)
    const timesOut = input.kind === "tick" && !isLeader && messages.length > 0
    if (voter.node.term > lastTerm || (timesOut && !timeouts.includes(id))) return undefined
    const kept = messages.filter((message) => message.term <= lastTerm && !isLost?.(message))
    const sent = this.setOf(kept) | (input.kind === "watchedTick" ? watch : 0n)
    return { input, crashes, costs, to: this.stateOf(voter), sent }
  }

  private stateOf(voter: Voter): VoterState {
    return this.statesByPrint.getOrInsertComputed(fingerprintOf(voter), () => {
      const fresh = factsOf(voter)
      const facts = this.factsByPrint.getOrInsert(fingerprintOf(fresh), fresh)
      const state = { number: this.states.length, voter, facts, onMessage: [], ownMoves: undefined }
      this.states.push(state)
      return state
    })
  }

  private setOf(messages: ReadonlyArray<Message>): Sent {
    let sent = 0n
    for (const message of messages) {
      sent |= this.messageBits.getOrInsertComputed(fingerprintOf(message), () => {
        const bit = 1n << BigInt(this.messages.push(message) - 1)
        for (const id of [message.from, message.to]) this.concerns.set(id, this.concerns.get(id)! | bit)
        return bit
      })
    }
    return sent
  }
}
