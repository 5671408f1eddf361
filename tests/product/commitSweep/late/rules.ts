/** The rules that every case of the late-request sweep must keep, as far as the stored versions show them. */
import type { StoreView } from "../StoreView.ts"
import { keysIn, numberOf, type Run, type Way } from "./ways.ts"

export interface Observed {
  /** "committed", or the reason of the error. */
  readonly outcome: string
  readonly lastRun: Run
  /** The start timestamps in the requests of the client under test. */
  readonly ownTs: ReadonlySet<bigint>
  /** The number of increments that the rival has reported as committed. */
  readonly rivalCommits: number
  /** What the rival has read after the outcome `undetermined`. */
  readonly readAfterwards: ReadonlyMap<string, number>
}

type History = Pick<StoreView, "states" | "valueAt" | "versionsOf">

/** Returns the rules that are broken. The first version of each key is its initial value. */
export const brokenRules = (way: Way, observed: Observed, history: History): ReadonlyArray<string> => {
  const { lastRun, outcome, ownTs, readAfterwards, rivalCommits } = observed
  const broken: Array<string> = []
  const ownOf = (key: string) => history.versionsOf(key).filter(({ startTs }) => ownTs.has(startTs))
  const numberAt = (key: string, ts: bigint) => numberOf(history.valueAt(key, ts))
  const [commitTs, ...otherTs] = new Set(keysIn(way).flatMap((key) => ownOf(key).map((one) => one.commitTs)))

  if (otherTs.length > 0) broken.push("the transaction is stored twice, or at two timestamps")
  if (commitTs === undefined) {
    if (outcome === "committed" && lastRun.written.size > 0) broken.push("a reported commit is not stored")
  } else if (outcome !== "committed" && outcome !== "undetermined") broken.push("a reported failure is stored")
  else if ([...lastRun.written].some(([key, value]) => ownOf(key).length === 0 || numberAt(key, commitTs) !== value)) {
    broken.push("the transaction is stored in part")
  }

  for (const key of keysIn(way)) {
    const versions = history.versionsOf(key).slice(1)
    const isSet = way.calls.includes(`set ${key}`)
    const increments = versions.filter(({ startTs }) => !isSet || !ownTs.has(startTs))
    if (
      increments.some((one) => numberOf(one.value) !== numberAt(key, one.commitTs - 1n) + 1) ||
      versions.length - ownOf(key).length !== rivalCommits
    ) {
      broken.push("an update is lost")
    }
  }

  const holdAt = (reads: Iterable<[string, number]>) => (ts: bigint) =>
    [...reads].every(([key, value]) => numberAt(key, ts) === value)
  const guarded = [...lastRun.locked, ...(way.isolation === "serializable" ? lastRun.read : [])]
  if (commitTs !== undefined || outcome === "committed") {
    const moments = commitTs === undefined ? history.states() : [commitTs - 1n]
    if (!moments.some(holdAt(guarded)) || !history.states().some(holdAt(lastRun.read))) broken.push("reads are skewed")
  }

  for (const [key, value] of readAfterwards) {
    // Only the rival's increments can follow, so a smaller value is from before the transaction's commit.
    if (ownOf(key).some((one) => value < numberOf(one.value))) broken.push("a read after undetermined was not final")
  }
  return [...new Set(broken)]
}
