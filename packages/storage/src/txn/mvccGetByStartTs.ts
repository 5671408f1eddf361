/**
 * MvccGetByStartTs finds the first key in the region that has a write record of a given transaction, and returns
 * everything that the store holds for that key. It may scan the whole region, so it is only meant for debugging.
 */
import type { ReadView } from "@reefkv/engine"
import { decodeMemcomparable, EMPTY, type KeyRange, keyOfVersioned, kvrpcpb, nextKey, services } from "@reefkv/wire"
import type { Command } from "../command/Command.ts"
import { describeKey } from "../mvcc/describeKey.ts"
import { type MvccKey, mvccKey } from "../mvcc/MvccKey.ts"
import { MvccReader } from "../mvcc/MvccReader.ts"
import { decodeWrite } from "../mvcc/WriteRecord.ts"
import { ReplyBudget } from "../region/ReplyBudget.ts"
import type { Refused, Walk } from "../region/Walk.ts"
import { refusalOf } from "./checks.ts"

const { MvccGetByStartTsResponse, MvccInfo } = kvrpcpb

export const mvccGetByStartTs: Command<kvrpcpb.MvccGetByStartTsRequest, kvrpcpb.MvccGetByStartTsResponse> = {
  method: services.Tikv.methods.MvccGetByStartTs,
  needs: () => ({ right: "read", isWholeRegion: true }),
  regionError: (regionError) => MvccGetByStartTsResponse.create({ regionError }),
  refused: (error) => MvccGetByStartTsResponse.create({ error }),
  plan: ({ context, startTs }, { config }, reservation) => {
    const refusal = refusalOf(config, context, [])
    if (refusal !== undefined) {
      return { type: "answer", reply: MvccGetByStartTsResponse.create({ error: refusal.abort }) }
    }
    let search: TxnSearch | undefined
    return {
      type: "walk",
      ranges: [{ start: EMPTY, end: EMPTY }],
      reverse: false,
      walk: (range) => {
        search = new TxnSearch(range, startTs, new ReplyBudget(config.replyMaxBytes, reservation))
        return search
      },
      reply: () =>
        MvccGetByStartTsResponse.create({
          key: search?.found?.key.user ?? EMPTY,
          info: search?.found?.info ?? MvccInfo.create()
        })
    }
  }
}

class TxnSearch implements Walk {
  over = false
  refusal: Refused | undefined
  found: { readonly key: MvccKey; readonly info: kvrpcpb.MvccInfo } | undefined
  private start: Uint8Array
  private readonly end: Uint8Array
  private readonly startTs: bigint
  private readonly budget: ReplyBudget

  constructor({ end, start }: KeyRange, startTs: bigint, budget: ReplyBudget) {
    this.start = start
    this.end = end
    this.startTs = startTs
    this.budget = budget
  }

  step(view: ReadView, entries: number): number {
    let seen = 0
    let stored: Uint8Array | undefined
    view.scan("write", { start: this.start, end: this.end, limit: entries }, (versioned, bytes) => {
      seen++
      this.start = nextKey(versioned)
      if (decodeWrite(bytes).startTs === this.startTs) stored = keyOfVersioned(versioned)
      return stored === undefined
    })
    if (stored !== undefined) {
      const key = mvccKey(decodeMemcomparable(stored))
      const info = describeKey(new MvccReader(view), key, this.budget)
      if (info === undefined) this.refusal = this.budget.refusal
      else this.found = { key, info }
    }
    this.over = seen < entries || stored !== undefined
    return seen
  }
}
