/** Raft without a store: three peers that exchange their messages directly, and many peers that only tick. */

import assert from "node:assert/strict"
import {
  type ConfState,
  type Entry,
  type HardState,
  type Message,
  RawNode,
  type Snapshot,
  type Storage
} from "@reefkv/core"
import { randomBytes, seedDefault, seededRandom } from "../process/seeded.ts"
import { sized } from "../tiny.ts"
import { keep, type Micro, type Suite } from "./Suite.ts"

const voters = [1, 2, 3]
const idleNodes = sized(10_000, 10)
const valueBytes = 256
const electionTicks = 15

/** A log in an array, without a disk. */
class ArrayStorage implements Storage {
  hardState: HardState = { term: 0, vote: 0, commit: 0 }
  private log: Array<Entry> = []
  private truncated = { index: 0, term: 0 }
  private readonly confState: ConfState

  constructor(ids: ReadonlyArray<number>) {
    this.confState = { voters: ids, learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false }
  }
  initialState() {
    return { hardState: this.hardState, confState: this.confState }
  }
  firstIndex(): number {
    return this.truncated.index + 1
  }
  lastIndex(): number {
    return this.truncated.index + this.log.length
  }
  term(index: number): number | "compacted" | "unavailable" {
    if (index < this.truncated.index) return "compacted"
    if (index === this.truncated.index) return this.truncated.term
    return this.log[index - this.truncated.index - 1]?.term ?? "unavailable"
  }
  entries(from: number, to: number): ReadonlyArray<Entry> | "compacted" | "unavailable" {
    if (from <= this.truncated.index) return "compacted"
    return this.log.slice(from - this.truncated.index - 1, to - this.truncated.index - 1)
  }
  snapshot(): Snapshot | "temporarilyUnavailable" {
    return "temporarilyUnavailable"
  }
  append(entries: ReadonlyArray<Entry>): void {
    const [first] = entries
    if (first === undefined) return
    this.log.length = first.index - this.truncated.index - 1
    for (const entry of entries) this.log.push(entry)
  }
  compactTo(index: number): void {
    const term = this.term(index)
    if (typeof term === "string" || index === this.truncated.index) return
    this.log = this.log.slice(index - this.truncated.index)
    this.truncated = { index, term }
  }
}

const makeNode = (id: number, ids: ReadonlyArray<number>, random: () => number) => {
  const storage = new ArrayStorage(ids)
  const node = new RawNode(
    {
      electionTicks,
      heartbeatTicks: 3,
      maxEntriesBytesPerMessage: 1024 * 1024,
      maxInflightMessages: 256,
      maxUncommittedBytes: 64 * 1024 * 1024,
      maxCommittedBytesPerReady: 16 * 1024 * 1024,
      preVote: true,
      checkQuorum: true,
      readOnly: "safe",
      random
    },
    { id, appliedIndex: 0, voteQuietTicks: 0 },
    storage
  )
  return { node, storage }
}

type Member = ReturnType<typeof makeNode>

/** The logs are compacted at this many entries, so that a long run does not use more and more memory. */
const compactEntries = 4_096

class Trio {
  readonly members: ReadonlyArray<Member>

  constructor(random: () => number) {
    this.members = voters.map((id) => makeNode(id, voters, random))
    this.leader.node.campaign()
    this.settle()
    if (!this.leader.node.isLeader) throw new Error("no leader was elected")
  }
  get leader(): Member {
    return this.members[0]!
  }
  /** Delivers messages until no peer sends any. */
  settle(): void {
    for (let busy = true; busy;) {
      busy = false
      for (const { node, storage } of this.members) {
        if (!node.hasReady()) continue
        busy = true
        const ready = node.ready()
        this.deliver(ready.messages)
        storage.append(ready.entries)
        if (ready.hardState !== undefined) storage.hardState = ready.hardState
        this.deliver(ready.messagesAfterSync)
        node.advanceAppend(ready)
        const last = ready.committedEntries.at(-1)
        if (last !== undefined) node.advanceApply(last.index)
      }
    }
    const { storage } = this.leader
    if (storage.lastIndex() - storage.firstIndex() < compactEntries) return
    for (const member of this.members) member.storage.compactTo(member.storage.lastIndex() - 1)
  }
  private deliver(messages: ReadonlyArray<Message>): void {
    for (const message of messages) this.members[message.to - 1]!.node.step(message)
  }
}

export const raftSuite = (): Suite => {
  const random = seededRandom(seedDefault)
  const data = randomBytes(random, valueBytes)
  const trio = new Trio(random)
  let proposed = 0
  const replicate = (count: number): Micro => ({
    name: `raft: three peers, ${count} ${count === 1 ? "entry" : "entries"} a round`,
    items: count,
    unit: "entry",
    run: () => {
      for (let i = 0; i < count; i++) {
        const result = trio.leader.node.propose(data)
        if (!result.ok) throw new Error(`a proposal was refused: ${result.reason}`)
      }
      trio.settle()
      proposed += count
    },
    check: () => {
      // The leader's first entry is empty.
      for (const { storage } of trio.members) assert.equal(storage.lastIndex(), proposed + 1)
      assert.equal(trio.leader.storage.hardState.commit, proposed + 1)
    }
  })
  // Followers that receive a leader's heartbeat from time to time, as in regions without traffic.
  const idle = Array.from({ length: idleNodes }, () => makeNode(1, voters, random).node)
  let tick = 0
  return {
    benches: [
      replicate(1),
      replicate(64),
      {
        name: `raft: tick of ${idleNodes} idle peers`,
        items: idleNodes,
        unit: "tick",
        run: () => {
          tick++
          for (const node of idle) keep(node.tick())
          // Send a heartbeat before the first election timeout.
          if (tick % (electionTicks - 1) === 0) for (const node of idle) node.step(heartbeat)
          for (const node of idle) if (node.hasReady()) node.advanceAppend(node.ready())
        },
        check: () => assert.ok(idle.every((node) => !node.isLeader && !node.hasReady()))
      }
    ],
    close: () => Promise.resolve()
  }
}

const heartbeat: Message = {
  type: 8,
  to: 1,
  from: 2,
  term: 1,
  logTerm: 0,
  index: 0,
  commit: 0,
  commitTerm: 0,
  entries: [],
  snapshot: undefined,
  reject: false,
  rejectHint: 0,
  context: new Uint8Array(0)
}
