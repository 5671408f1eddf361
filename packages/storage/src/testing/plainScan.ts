/** Repeats a scan that has used blocks without any, in the same state. */
import { type kvrpcpb, mapKey, printable } from "@reefkv/wire"
import { KeyCount } from "../mvcc/KeyCount.ts"
import { ReplyPairs } from "../mvcc/ReplyPairs.ts"
import { ScanWalk, type SummarizedScan } from "../mvcc/ScanWalk.ts"
import { BlockSummary } from "../mvcc/summary/BlockSummary.ts"
import { ReplyBudget } from "../region/ReplyBudget.ts"

const sliceEntries = 2_048

const textOf = (pairs: ReadonlyArray<kvrpcpb.KvPair>, count: KeyCount | undefined): string => {
  // Before a lock, a count may name any key up to which it is complete, and any number of further locks.
  const isStopped = count !== undefined && pairs.length > 0
  const answer = isStopped ? [count.reply.count, pairs[0]] : [count?.reply, pairs]
  return JSON.stringify(answer, function (this: Record<string, unknown>, name, value: unknown) {
    const own = this[name]
    return own instanceof Uint8Array ? mapKey(own) : typeof value === "bigint" ? String(value) : value
  })
}

/** Undefined if both answers are equal. The range must have fewer rows than `countRowsMax`, at which only a plain count stops. */
export const differenceFromPlainScan = ({ options, pairs, range, read, view }: SummarizedScan): string | undefined => {
  const count = options.count && new KeyCount(options.count.limit)
  const reply = new ReplyPairs(new ReplyBudget(Number.MAX_SAFE_INTEGER))
  const walk = new ScanWalk(read, range, { ...options, count }, reply, new BlockSummary().forScan(0))
  while (!walk.over) walk.step(view, sliceEntries)
  const [summarized, plain] = [textOf(pairs, options.count), textOf(reply.pairs, count)]
  if (summarized === plain) return undefined
  return `a scan from ${printable(range.start)} at ${read.ts} finds ${summarized} with blocks, and ${plain} without`
}
