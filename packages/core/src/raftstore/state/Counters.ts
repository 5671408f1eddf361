/** A store's counters since its start. `Router.counters()` reads them when metrics are scraped. */
export class Counters {
  passes = 0
  ticks = 0
  ticksCoalesced = 0
  mailboxRefusals = 0
  raftMessagesReceived = 0
  raftMessagesDropped = 0
  raftMessagesSent = 0
  proposals = 0
  proposedWrites = 0
  entriesApplied = 0
  logAppends = 0
  roundTimeouts = 0
  engineWrites = 0
  readsByLease = 0
  readsByIndex = 0
  readsByReplica = 0
  readIndexQuestions = 0
  splitsApplied = 0
  mergesPrepared = 0
  mergesCommitted = 0
  mergesAborted = 0
  mergesRolledBack = 0
  confChangesApplied = 0
  snapshotsSent = 0
  snapshotsApplied = 0
  snapshotsRefused = 0
  peersCreated = 0
  peersDestroyed = 0
  peersDamaged = 0
  scrubs = 0
  regionsHashed = 0
  /** The number of checks led by this store that compared all replicas, and the number that did not. */
  consistencyChecks = 0
  consistencyChecksIncomplete = 0
  /** The number of checks in which the replicas differed and no hash had a majority. */
  consistencyChecksUndecided = 0
  hibernations = 0
  bytesWritten = 0
  keysWritten = 0
  /** An estimate: the keys read times their region's average size per key. */
  bytesRead = 0
  keysRead = 0

  toMap(): Map<string, number> {
    return new Map(Object.entries(this) as Array<[string, number]>)
  }
}
