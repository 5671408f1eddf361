/** The words of multi-Raft stores, each in two sentences at most. Their full meaning is in docs/glossary.md. */
export const terms = {
  region:
    "A contiguous range of keys. A region splits when it grows too large, and merges with an adjacent region when both are small.",
  peer: "A replica: the copy of one region on one store.",
  store: "A server with its own data files. It holds peers of many regions.",
  leader:
    "The peer that serves the region's reads and writes, and replicates each write to the other peers. If the leader stops responding, the other peers elect a new one.",
  follower:
    "A peer that stores the writes that the leader replicates, and votes in elections. A follower can be elected leader.",
  learner: "A peer that receives the data but does not vote yet. Every added replica starts as a learner.",
  quorum:
    "More than half of a region's voting peers. A write is committed once a quorum has stored it. Without a quorum, the region is unavailable.",
  epoch:
    "Two counters: version grows when the region's range changes, conf_ver when its peers change. Requests with an old epoch are refused, and the client retries them with the current region.",
  term: "A counter that increases with each election. Peers reject the messages of a leader from an older term.",
  split: "Divides a region into smaller regions. No data is copied: each store splits its own peer.",
  transaction:
    "Changes several keys atomically. First every key is locked and gets its new value (prewrite). Then one key, the primary key, is committed, which commits the whole transaction.",
  operator:
    "A change of one region that the scheduler has planned, such as moving a replica. An operator is carried out in steps.",
  scheduler:
    "The service that tracks all stores and regions, allocates ids and timestamps, and moves replicas. TiKV calls it PD.",
  heartbeat: "A periodic report to the scheduler, from a leader about its region or from a store about itself.",
  lock: "Marks a key that a running transaction is changing. Other writers wait for the lock, or resolve it once it has expired.",
  lag: "The number of entries in the leader's Raft log that this peer does not have yet."
} as const

export type TermName = keyof typeof terms
