/** Verifies a scan that used summary blocks, by repeating it on the rows of the same view alone. */
import type { ReadView } from "@reefkv/engine"
import { type kvrpcpb, mapKey, printable } from "@reefkv/wire"
import { KeyCount } from "../mvcc/KeyCount.ts"
import { ReplyPairs } from "../mvcc/ReplyPairs.ts"
import { ScanWalk, type SummarizedScan } from "../mvcc/ScanWalk.ts"
import { BlockSummary } from "../mvcc/summary/BlockSummary.ts"
import { ReplyBudget } from "../region/ReplyBudget.ts"

const sliceEntries = 2_048

const textOf = (pairs: ReadonlyArray<kvrpcpb.KvPair>, count: KeyCount | undefined): string => {
  // If a lock stopped a count, compare only the count and the first lock. The resume key and the number of further
  // locks may legitimately differ.
  const isStopped = count !== undefined && pairs.length > 0
  const answer = isStopped ? [count.reply.count, pairs[0]] : [count?.reply, pairs]
  return JSON.stringify(answer, function (this: Record<string, unknown>, name, value: unknown) {
    const own = this[name]
    return own instanceof Uint8Array ? mapKey(own) : typeof value === "bigint" ? String(value) : value
  })
}

/**
 * Describes how the two results differ, or returns undefined if they are equal. The range must have fewer rows than
 * `countRowsMax`, because only the count without blocks would stop there.
 */
export const differenceFromPlainScan = ({ options, pairs, range, read, view }: SummarizedScan): string | undefined => {
  const count = options.count && new KeyCount(options.count.limit)
  const reply = new ReplyPairs(new ReplyBudget(Number.MAX_SAFE_INTEGER))
  const walk = new ScanWalk(read, range, { ...options, count }, reply, new BlockSummary().forScan(0))
  const rowsOnly: ReadView = { get: view.get.bind(view), getMany: view.getMany.bind(view), scan: view.scan.bind(view) }
  while (!walk.over) walk.step(rowsOnly, sliceEntries)
  const [summarized, plain] = [textOf(pairs, options.count), textOf(reply.pairs, count)]
  if (summarized === plain) return undefined
  return `a scan from ${printable(range.start)} at ${read.ts} finds ${summarized} with blocks, and ${plain} without`
}
