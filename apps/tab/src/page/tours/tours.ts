/**
 * Tours over the running code. Each begins with a cluster of its own, and each step says what to look at while the cluster does it.
 * Nothing is played from a film: the commands are those of the console, and the times come from the simulator.
 */
import type { Recipe, Until } from "../../world/protocol.ts"

export interface TourStep {
  readonly title: string
  readonly text: string
  /** Where the code of this step is, from the root of the repository. */
  readonly code?: string
  /** Typed when the step begins. */
  readonly commands?: ReadonlyArray<string>
  readonly speed: number
  /** Time stops there. */
  readonly until: Until
}

export interface Tour {
  readonly name: string
  readonly title: string
  readonly recipe: Recipe
  readonly atMs: number
  readonly steps: ReadonlyArray<TourStep>
}

const three = (...deeds: Recipe["deeds"]): Recipe => ({ seed: 1, stores: 3, deeds })

const election: Tour = {
  name: "election",
  title: "An election",
  recipe: three(),
  atMs: 2_500,
  steps: [
    {
      title: "Three stores, one leader",
      text: "All three stores keep the same data, and one of them is the leader. Every 0.2 seconds the leader sends heartbeats to the followers: the small dots. Time runs at a tenth of the real speed.",
      code: "packages/core/src/raft/leader.ts",
      speed: 0.1,
      until: { forMs: 600 }
    },
    {
      title: "The leader dies",
      text: "The leader's process was just killed, so the heartbeats stop. Each follower waits for a random timeout of 1 to 2 seconds, so that both do not start an election at once. Rings are vote messages: first a pre-vote, which asks whether an election could be won, and then the real vote.",
      code: "packages/core/src/raft/candidate.ts",
      commands: ["kill leader"],
      speed: 0.3,
      until: { events: ["LeaderElected"], forMs: 10_000 }
    },
    {
      title: "A new leader",
      text: "Two of three votes are a majority, so no other store can have won the same election. The term, which counts the elections, is one higher than before. A message with an older term is refused.",
      code: "packages/core/src/raft/step.ts",
      speed: 0.1,
      until: { forMs: 400 }
    },
    {
      title: "The old leader returns",
      text: "The old leader restarts with the data on its disk, learns of the higher term, and becomes a follower. The new leader sends it the log entries that it has missed.",
      code: "packages/core/src/raft/follower.ts",
      commands: ["start dead"],
      speed: 0.3,
      until: { forMs: 1_500 }
    },
    {
      title: "Your turn",
      text: "Kill one store, then write a key: two of three stores are a majority. Kill a second one, and the write waits until one of them is back.",
      speed: 1,
      until: {}
    }
  ]
}

const split: Tour = {
  name: "split",
  title: "A split",
  recipe: three(),
  atMs: 2_800,
  steps: [
    {
      title: "One region holds all keys",
      text: "200 users are written in one transaction. The region now holds more than 6 KB, its limit in this page; in production that is 144 MiB. Twice a second its leader compares the size with the limit.",
      code: "packages/core/src/raftstore/workers/splitCheck.ts",
      commands: ["load 200"],
      speed: 0.2,
      until: { events: ["SplitAsked"], forMs: 5_000 }
    },
    {
      title: "Ask for ids",
      text: "The leader has found keys at which to split. New regions and their peers need ids that were never used, so the leader asks the scheduler for them. The request includes the region's current epoch.",
      code: "packages/core/src/raftstore/command/split.ts",
      speed: 0.02,
      until: { events: ["SplitIdsGiven"], forMs: 1_000 }
    },
    {
      title: "Propose",
      text: "The split is an entry in the region's log, like any write. The entry is committed once a majority of the stores has it on disk.",
      code: "packages/core/src/raftstore/command/propose.ts",
      speed: 0.02,
      until: { events: ["SplitProposed"], forMs: 1_000 }
    },
    {
      title: "Apply",
      text: "Each store applies the entry to its own copy: the range is split, and the version in the epoch grows. No data moves. A request with the old epoch is refused, and the client retries it with the right region.",
      code: "packages/core/src/raftstore/command/split.ts",
      speed: 0.02,
      until: { events: ["SplitApplied"], forMs: 1_000 }
    },
    {
      title: "Report and rebalance",
      text: "The leader reports all parts at once, so that the scheduler never sees a gap. Then the scheduler transfers leaders until they are balanced across the stores. Open a tile on the map to see its epoch.",
      code: "packages/scheduler/src/regions/regionReports.ts",
      speed: 0.2,
      until: { forMs: 1_200 }
    }
  ]
}

const merge: Tour = {
  name: "merge",
  title: "A merge",
  recipe: three({ atMs: 2_500, command: "load 20" }, { atMs: 3_000, command: "split first" }),
  atMs: 5_000,
  steps: [
    {
      title: "Two small neighbours",
      text: "Each region costs heartbeats and a log, so the scheduler merges small, quiet neighbours some minutes after their split. Here a command requests the merge. The leader of the first region checks that all its peers answer, and writes the merge into its log.",
      code: "packages/scheduler/src/checkers/merge.ts",
      commands: ["merge first last"],
      speed: 0.02,
      until: { events: ["MergePrepared"], forMs: 2_000 }
    },
    {
      title: "Freeze",
      text: "Each store that applies this entry freezes its peer: it serves no reads and no writes. The leader waits until all peers have confirmed the freeze. Then all peers have the same data.",
      code: "packages/core/src/raftstore/command/merge/prepare.ts",
      speed: 0.02,
      until: { events: ["MergeFrozen"], forMs: 1_000 }
    },
    {
      title: "The neighbour commits the merge",
      text: "An entry in the log of the neighbour commits the merge. Each store extends the key range of the neighbour's peer, and removes the frozen peer. No data moves. If the neighbour had changed meanwhile, the first region would roll back and serve again.",
      code: "packages/core/src/raftstore/command/merge/commit.ts",
      speed: 0.02,
      until: { events: ["MergeCommitted"], forMs: 2_000 }
    },
    {
      title: "One region",
      text: "The merged region reports a higher version than either region had, so the scheduler removes the first region. A request for the removed region is refused, and the client retries it with the merged region.",
      code: "packages/scheduler/src/cluster/heartbeat.ts",
      commands: ["get user/0003"],
      speed: 0.1,
      until: { answered: true, forMs: 3_000 }
    }
  ]
}

const transaction: Tour = {
  name: "transaction",
  title: "A client that dies in a transaction",
  recipe: three({ atMs: 2_500, command: "load 300" }),
  atMs: 4_500,
  steps: [
    {
      title: "The client dies after locking its keys",
      text: "A client changes 300 users in several regions. In the first phase it has locked every key. The second phase would begin by committing one of the keys, the primary key, which commits the whole transaction. At this moment the client's process dies.",
      code: "packages/client/src/txn/commit/commit.ts",
      commands: ["load 300 and die"],
      speed: 0.05,
      until: { answered: true, forMs: 3_000 }
    },
    {
      title: "Readers are not blocked",
      text: "A reader finds a lock, and checks the transaction's status at the primary key. The transaction has not committed, so the reader returns the previous value. The check also ensures that the transaction can only commit with a later timestamp than this read.",
      code: "packages/client/src/txn/reads/OrdinaryReads.ts",
      commands: ["get user/0003"],
      speed: 0.1,
      until: { answered: true, forMs: 5_000 }
    },
    {
      title: "A writer waits",
      text: "A writer must lock the key itself. It cannot know that the other client is dead, so it waits until that client's lock has expired. Then the writer rolls the transaction back, at the primary key first, and writes.",
      code: "packages/client/src/txn/locks/clearLocks.ts",
      commands: ["put user/0003 Ada"],
      speed: 1,
      until: { answered: true, forMs: 10_000 }
    },
    {
      title: "All or nothing",
      text: "No key has the dead client's value. Other locks may still be there: open a region to see them. The next request that finds such a lock sees that the primary key was rolled back, and removes the lock at once.",
      code: "packages/storage/src/mvcc/LockRecord.ts",
      commands: ["scan user/0000 user/0006"],
      speed: 0.2,
      until: { answered: true, forMs: 5_000 }
    }
  ]
}

const lease: Tour = {
  name: "lease",
  title: "A stale leader that stays silent",
  recipe: three({ atMs: 2_500, command: "put name Ada" }),
  atMs: 3_000,
  steps: [
    {
      title: "Reads from one store",
      text: "The leader answers a read without asking the followers. That is safe: for 0.85 seconds after a majority has answered its heartbeat, no other store can be elected. That time is its lease.",
      code: "packages/core/src/raft/lease.ts",
      commands: ["get name at leader"],
      speed: 0.1,
      until: { answered: true, forMs: 3_000 }
    },
    {
      title: "Cut the leader off",
      text: "The leader cannot reach the other stores any more, but clients still reach it. Its lease is still valid for a moment, so this answer is still right: no other value can have been written yet.",
      commands: ["cut leader", "get name at leader"],
      speed: 0.1,
      until: { answered: true, forMs: 3_000 }
    },
    {
      title: "The lease ends",
      text: "The leader's heartbeats no longer reach the followers, so its lease is not renewed. The followers will soon elect a new leader, but not before this lease has expired.",
      code: "packages/core/src/raft/follower.ts",
      speed: 0.3,
      until: { forMs: 900 }
    },
    {
      title: "Ask again",
      text: "The store still believes that it leads. But another store could have been elected by now, so it may not answer alone. It asks the followers to confirm its leadership, and gets no reply.",
      code: "packages/core/src/raft/leaderReads.ts",
      commands: ["get name at lonely"],
      speed: 0.3,
      until: { events: ["LeaderElected"], forMs: 10_000 }
    },
    {
      title: "Write a new value",
      text: "The other two stores have elected a leader, and the client finds it. Two stores know now that the name is Grace. The one that is cut off still has Ada on its disk.",
      commands: ["put name Grace"],
      speed: 0.3,
      until: { answered: true, forMs: 9_000 }
    },
    {
      title: "No stale reads",
      text: "The store that is cut off refuses every read, so it never returns the stale value Ada.",
      code: "packages/core/src/raft/lease.ts",
      commands: ["get name at lonely"],
      speed: 1,
      until: { answered: true, forMs: 6_000 }
    },
    {
      title: "Reconnect the old leader",
      text: "The old leader learns of the new term, becomes a follower, and receives the log entries that it has missed.",
      commands: ["join lonely"],
      speed: 0.5,
      until: { forMs: 2_000 }
    }
  ]
}

export const tours: ReadonlyArray<Tour> = [election, split, merge, transaction, lease]
