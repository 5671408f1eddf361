/** One voter of the search: a real `RawNode`, its disk, and the history that the rules need. */

import type { Message } from "../../../src/raft/message.ts"
import { RawNode } from "../../../src/raft/rawNode.ts"
import type { Config, Entry } from "../../../src/raft/types.ts"
import { confStateOf, MemoryStorage } from "../support/MemoryStorage.ts"

export const voterIds: ReadonlyArray<number> = [1, 2, 3]

/** The smallest timers that Raft accepts. A vote promise ends after two ticks, and a follower campaigns after three. */
export const config: Config = Object.freeze({
  electionTicks: 2,
  heartbeatTicks: 1,
  maxEntriesBytesPerMessage: 1 << 20,
  maxInflightMessages: 4,
  maxUncommittedBytes: 1 << 20,
  maxCommittedBytesPerReady: 1 << 20,
  preVote: true,
  checkQuorum: true,
  skipBroadcastCommit: true,
  readOnly: "safe",
  random: () => 0.5
})

export type Input =
  | { readonly kind: "receive"; readonly message: Message }
  | { readonly kind: "transfer"; readonly to: number }
  /** `watchedTick` is a leader's tick whose heartbeat round starts the watched lease (README.md). */
  | { readonly kind: "tick" | "watchedTick" | "propose" | "rest" | "restart" }

export class Voter {
  readonly id: number
  readonly disk = new MemoryStorage(confStateOf(voterIds))
  node: RawNode
  /** One item for each election that this voter has won. Outlasts restarts. */
  readonly wonTerms: Array<number> = []
  /** The entries that this voter has applied. Outlasts restarts. */
  readonly applied: Array<Entry> = []
  /** True from `watchedTick` on. No other input sets the node's clock, so no other round starts a lease. */
  isWatched = false
  /** What Raft has thrown or refused. The rules report it, so that it gets a trace. */
  error: string | undefined = undefined
  private runs = 0

  constructor(id: number) {
    this.id = id
    this.node = this.start()
  }

  /**
   * Handles an input and all Readies that follow, and returns the messages that were sent. With `crashes`, the voter
   * restarts at its first sync instead: the Ready's `messages` have left, and its write is lost.
   */
  handle(input: Input, crashes: boolean): ReadonlyArray<Message> {
    try {
      this.take(input)
      return this.handleReadies(crashes)
    } catch (error) {
      this.error = String(error)
      return []
    }
  }

  private handleReadies(crashes: boolean): ReadonlyArray<Message> {
    const { node, disk } = this
    const sent: Array<Message> = []
    while (node.hasReady()) {
      const ready = node.ready()
      if (ready.softState?.role === "leader") this.wonTerms.push(node.term)
      // The caller's duty in promises.ts: a restart must not take a peer that has answered a heartbeat for a new one.
      const holdsMessages = disk.hardState.term === 0
      if (!holdsMessages) sent.push(...ready.messages)
      if (ready.mustSync) {
        if (crashes) {
          this.node = this.start()
          return sent
        }
        disk.hardState = ready.hardState ?? disk.hardState
        disk.append(ready.entries)
      }
      if (holdsMessages) sent.push(...ready.messages)
      sent.push(...ready.messagesAfterSync)
      node.advanceAppend(ready)
      for (const entry of ready.committedEntries) {
        this.applied[entry.index - 1] ??= entry
        node.advanceApply(entry.index)
      }
    }
    node.assertInvariants()
    return sent
  }

  private take(input: Input): void {
    const { node } = this
    switch (input.kind) {
      case "receive": {
        const refusal = node.step(input.message)
        if (refusal !== undefined) throw new Error(`a message is refused: ${refusal}`)
        break
      }
      case "watchedTick":
        this.isWatched = true
        node.setNow(0)
        node.tick()
        break
      case "tick":
        node.tick()
        break
      case "transfer":
        node.transferLeader(input.to)
        break
      case "propose":
        node.propose(Uint8Array.of(1))
        break
      case "rest":
        node.rest()
        break
      case "restart":
        this.node = this.start()
    }
  }

  private start(): RawNode {
    return new RawNode(config, { id: this.id, appliedIndex: 0, runId: ++this.runs }, this.disk)
  }
}
