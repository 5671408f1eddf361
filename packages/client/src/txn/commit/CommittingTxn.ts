/** What the commit uses of a transaction and of its client. */
import type { OpenTransaction } from "../attempt/OpenTransaction.ts"
import type { KeptVersions } from "../history/KeptVersions.ts"
import type { KeyQueue } from "../locks/KeyQueue.ts"
import type { QueueParts } from "../locks/QueueWait.ts"
import type { SpareTimestamps } from "../requests/SpareTimestamps.ts"
import type { RerunQueue } from "../retries/RerunQueue.ts"

export interface CommitParts extends QueueParts {
  readonly commits: KeyQueue
  readonly kept: KeptVersions
  readonly reruns: RerunQueue
  readonly spares: SpareTimestamps
}

type Writes = "writes" | "writing" | "prepareFor" | "isPresuming" | "mayPresume"
type Reads = "recorded" | "isolation" | "settleReads" | "readsAt" | "commitLimits"
type Timestamps = "startTs" | "timestamp" | "startAt" | "isUnstarted" | "lockTs" | "lockTsMs" | "ageMs"
type Deadlines = "deadlineMs" | "answerDeadlineMs"
type Locks = "holdsLocks" | "lockedAt" | "startHeartBeats" | "stopHeartBeats" | "unlock" | "clearLocks"
type Retries =
  "call" | "rerunLock" | "hasTwoTimestamps" | "lostTo" | "lostToReservation" | "contended" | "crowded" | "rangeTurn"
type History = "checkKept" | "holding"

/** One attempt of a transaction, after its body (the program's function) has ended. Its name is always `txn`. */
export interface CommittingTxn
  extends Pick<OpenTransaction, Writes | Reads | Timestamps | Deadlines | Locks | Retries | History> {
  readonly parts: CommitParts
}
