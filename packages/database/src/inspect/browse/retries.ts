/**
 * Finds the messages whose last attempt has failed. Only a message's value shows that. No count is stored, because it
 * would be a single key that all consumers write. The search therefore samples the parts of the queue where retries are
 * most likely:
 *
 * - The delayed and running messages, starting with the earliest.
 * - Both ends of the waiting messages, because a due retry joins either the end of a backlog or the front of its lane.
 */
import { nextKey } from "@reefkv/wire"
import type { Range } from "../../format/layout.ts"
import type { Count } from "./counts.ts"
import type { QueueReader } from "./QueueReader.ts"
import type { StoredMessage } from "./storedMessage.ts"

/**
 * A message with this many failed attempts counts as failing repeatedly. Unrelated failures seldom hit one message this
 * often.
 */
const repeatedAttempts = 3
/**
 * The fraction of messages from which a queue counts as failing. A fraction is used because a busy, healthy queue
 * always has some retries.
 */
const failingShare = 0.1
const failingDueMin = 10

export interface RetryBounds {
  readonly delayedRows: number
  readonly waitingRows: number
  /** The maximum bytes of values that each scan reads. */
  readonly bytes: number
}

/** Each field is absent if a complete search has found nothing. */
export interface Retries {
  /** The delayed messages that wait for a retry. */
  readonly retrying?: Count
  /** The waiting messages whose retry is due. */
  readonly retriesDue?: Count
  /** The most frequent error of the failed messages. */
  readonly retryError?: string
  /**
   * Set if the queue seems to be failing, for either of two reasons:
   *
   * - At least a tenth of the failed messages have failed three times.
   * - At least ten waiting messages are retries, and they make up at least a tenth of the sampled backlog.
   */
  readonly isFailing?: true
}

const hasFailed = ({ attempts, error, isPostponed }: StoredMessage): boolean =>
  attempts > 0 && error !== undefined && !isPostponed

/**
 * A cheap test that avoids decoding the many messages that have never failed. It works because a stored message
 * contains its field names as text.
 */
const mayHaveError = ({ buffer, byteOffset, length }: Uint8Array): boolean =>
  Buffer.from(buffer, byteOffset, length).includes("error")

const countOf = (count: number, isWhole: boolean): Count | undefined =>
  count === 0 && isWhole ? undefined : { count, hasMore: false, isPartial: !isWhole }

export const findRetries = async (queue: QueueReader, bounds: RetryBounds): Promise<Retries> => {
  const failed = { waiting: 0, delayed: 0, running: 0, dead: 0 }
  const errors = new Map<string, number>()
  let [repeated, sampled] = [0, 0]

  const note = (message: StoredMessage): void => {
    const { attempts, error = "", state } = message
    if (!hasFailed(message)) return
    failed[state] += 1
    if (attempts >= repeatedAttempts) repeated += 1
    errors.set(error, (errors.get(error) ?? 0) + 1)
  }

  /**
   * Counts the failed messages among the first rows of a range. Returns the last counted key if more rows follow, and
   * otherwise undefined.
   */
  const sample = async (range: Range, rowsMax: number, reverse = false): Promise<Uint8Array | undefined> => {
    let [rows, bytes, isCut] = [0, 0, false]
    let last: Uint8Array | undefined
    if (rowsMax === 0) return undefined
    await queue.scan({ ...range, limit: rowsMax + 1, reverse }, (key, value) => {
      isCut = rows === rowsMax || bytes >= bounds.bytes
      if (isCut) return false
      rows += 1
      sampled += 1
      bytes += value.length
      last = key
      if (mayHaveError(value)) note(queue.messageOf(key, value))
      return true
    })
    return isCut ? last : undefined
  }

  const delayedCut = await sample(queue.rangeOf("delayed"), bounds.delayedRows)
  const sampledDelayed = sampled
  const [due, half] = [queue.rangeOf("waiting"), Math.ceil(bounds.waitingRows / 2)]
  const frontCut = await sample(due, half)
  const dueCut = frontCut && (await sample({ ...due, start: nextKey(frontCut) }, half, true))

  const [retrying, retriesDue] = [countOf(failed.delayed, !delayedCut), countOf(failed.waiting, !dueCut)]
  const retryError = [...errors].sort((a, b) => b[1] - a[1])[0]?.[0]
  // Running retries count too. Otherwise a queue whose attempts time out slowly would look healthy most of the time.
  const isFailing =
    repeated >= Math.max(1, failingShare * (failed.waiting + failed.delayed + failed.running)) ||
    failed.waiting >= Math.max(failingDueMin, failingShare * (sampled - sampledDelayed))
  const isShown = isFailing || failed.waiting + failed.delayed > 0
  return {
    ...(retrying && { retrying }),
    ...(retriesDue && { retriesDue }),
    ...(isShown && retryError !== undefined && { retryError }),
    ...(isFailing && { isFailing })
  }
}
