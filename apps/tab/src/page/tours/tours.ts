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
      text: "All three keep the same data. One of them leads. Every 0.2 seconds it tells the others that it is there: the small dots. You see a tenth of the real speed.",
      code: "packages/core/src/raft/leader.ts",
      speed: 0.1,
      until: { forMs: 600 }
    },
    {
      title: "The leader dies",
      text: "Its process has just ended. The two followers hear nothing, and each waits for a random time between 1 and 2 seconds, so that they do not start at once. Rings are votes: first the question whether an election could be won, then the election.",
      code: "packages/core/src/raft/candidate.ts",
      commands: ["kill leader"],
      speed: 0.3,
      until: { events: ["LeaderElected"], forMs: 10_000 }
    },
    {
      title: "A new leader",
      text: "Two of three votes are a majority, so no other store can have won the same election. Its number, the term, is one higher than before. A message with an older term is refused.",
      code: "packages/core/src/raft/step.ts",
      speed: 0.1,
      until: { forMs: 400 }
    },
    {
      title: "The old leader returns",
      text: "It starts again with what was on its disk, hears of the higher term, and follows. What it has missed is sent to it.",
      code: "packages/core/src/raft/follower.ts",
      commands: ["start dead"],
      speed: 0.3,
      until: { forMs: 1_500 }
    },
    {
      title: "Your turn",
      text: "Kill one store, then write a key: two of three suffice. Kill a second one, and the write waits until one of them is back.",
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
      text: "The leader has found keys at which to cut. New regions and their peers need ids that were never used, so it asks the scheduler, and says which version of the region it means.",
      code: "packages/core/src/raftstore/command/split.ts",
      speed: 0.02,
      until: { events: ["SplitIdsGiven"], forMs: 1_000 }
    },
    {
      title: "Propose",
      text: "The split is an entry in the region's log, like any write. It happens once a majority of the stores has it on disk.",
      code: "packages/core/src/raftstore/command/propose.ts",
      speed: 0.02,
      until: { events: ["SplitProposed"], forMs: 1_000 }
    },
    {
      title: "Apply",
      text: "Each store applies the entry to its own copy: the range is cut, and the version in the epoch grows. No data moves. A request that still means the old region is refused and sent again to the right one.",
      code: "packages/core/src/raftstore/command/split.ts",
      speed: 0.02,
      until: { events: ["SplitApplied"], forMs: 1_000 }
    },
    {
      title: "Report and spread",
      text: "The leader reports all parts at once, so that the scheduler never sees a gap. Then leaders move, until each store leads its share. Open a tile on the map to see its epoch.",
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
      text: "Each region costs heartbeats and a log, so the scheduler merges small, quiet neighbours some minutes after their split. Here you ask for it. The leader of the first region checks that all its peers answer, and writes the merge into its log.",
      code: "packages/scheduler/src/checkers/merge.ts",
      commands: ["merge first last"],
      speed: 0.02,
      until: { events: ["MergePrepared"], forMs: 2_000 }
    },
    {
      title: "Freeze",
      text: "Each store that applies this entry freezes its peer: it serves no reads and no writes. The leader waits until all have confirmed that. Then all peers have the same data.",
      code: "packages/core/src/raftstore/command/merge/prepare.ts",
      speed: 0.02,
      until: { events: ["MergeFrozen"], forMs: 1_000 }
    },
    {
      title: "The neighbour decides",
      text: "An entry in the log of the neighbour commits the merge. Each store widens its peer of the neighbour, and drops the frozen one. No data moves. If the neighbour had changed meanwhile, the first region would roll back and serve again.",
      code: "packages/core/src/raftstore/command/merge/commit.ts",
      speed: 0.02,
      until: { events: ["MergeCommitted"], forMs: 2_000 }
    },
    {
      title: "One region",
      text: "The heartbeat of the larger region has a higher version than both had, so the scheduler forgets the other one. A client that still asks for it is refused, and finds the key in its new region.",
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
      title: "Lock all, then die",
      text: "A client changes 300 users in several regions. In the first phase it has locked every key. The second phase would begin with one of them, the primary key, which decides for all. At this moment the client's process dies.",
      code: "packages/network-client/src/txn/commit/commit.ts",
      commands: ["load 300 and die"],
      speed: 0.05,
      until: { answered: true, forMs: 3_000 }
    },
    {
      title: "Readers pass",
      text: "A reader meets the lock and asks the primary key. The transaction has not committed, so the reader takes the value from before, and makes sure that it cannot commit earlier than this read.",
      code: "packages/network-client/src/txn/reads/SnapshotReads.ts",
      commands: ["get user/0003"],
      speed: 0.1,
      until: { answered: true, forMs: 5_000 }
    },
    {
      title: "A writer waits",
      text: "A writer needs the key itself. The dead client might still live, so the writer waits until its lock has expired. Then it rolls the transaction back, at the primary key first, and writes.",
      code: "packages/network-client/src/txn/locks/clearLocks.ts",
      commands: ["put user/0003 Ada"],
      speed: 1,
      until: { answered: true, forMs: 10_000 }
    },
    {
      title: "All or nothing",
      text: "No key has the dead client's value. Other locks may still be there: open a region to see them. The next request that meets one finds the primary key rolled back, and removes it at once.",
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
      text: "The leader answers a read alone, without asking the others. It may: for 0.85 seconds after a majority has answered its heartbeat, no other store can be elected. That time is its lease.",
      code: "packages/core/src/raft/lease.ts",
      commands: ["get name at leader"],
      speed: 0.1,
      until: { answered: true, forMs: 3_000 }
    },
    {
      title: "Cut it off",
      text: "The leader cannot reach the other stores any more, but clients still reach it. Its lease runs on for a moment, so this answer is still right: no other value can have been written yet.",
      commands: ["cut leader", "get name at leader"],
      speed: 0.1,
      until: { answered: true, forMs: 3_000 }
    },
    {
      title: "The lease ends",
      text: "The heartbeats of the leader arrive nowhere, so nothing renews its lease. The followers have heard nothing either, and will soon look for another leader: but not before this lease has ended.",
      code: "packages/core/src/raft/follower.ts",
      speed: 0.3,
      until: { forMs: 900 }
    },
    {
      title: "Ask again",
      text: "The store still believes that it leads. But another store could have been elected by now, so it may not answer alone. It asks the others whether it still leads, and that question arrives nowhere.",
      code: "packages/core/src/raft/leaderReads.ts",
      commands: ["get name at lonely"],
      speed: 0.3,
      until: { events: ["LeaderElected"], forMs: 10_000 }
    },
    {
      title: "Write a new value",
      text: "The others have elected a leader, and the client finds it. Two stores know now that the name is Grace. The one that is cut off still has Ada on its disk.",
      commands: ["put name Grace"],
      speed: 0.3,
      until: { answered: true, forMs: 9_000 }
    },
    {
      title: "It never says Ada again",
      text: "Whatever it is asked, the store that is cut off refuses. An error is better than an old value that looks new.",
      code: "packages/core/src/raft/lease.ts",
      commands: ["get name at lonely"],
      speed: 1,
      until: { answered: true, forMs: 6_000 }
    },
    {
      title: "Connect it again",
      text: "It hears of the new term, follows, and receives what it has missed.",
      commands: ["join lonely"],
      speed: 0.5,
      until: { forMs: 2_000 }
    }
  ]
}

export const tours: ReadonlyArray<Tour> = [election, split, merge, transaction, lease]
