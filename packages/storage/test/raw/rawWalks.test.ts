/** How many rows a raw scan asks of the engine, which reads ahead up to that limit. */
import { expect, test } from "bun:test"
import { EMPTY, encodeRawValue, PairsField, PairWriter } from "@reefkv/wire"
import { defaultStorageConfig } from "../../src/command/StorageConfig.ts"
import { PairWalk } from "../../src/raw/walks.ts"
import { ReplyBudget } from "../../src/region/ReplyBudget.ts"

const nowSeconds = 100

/** Scans 200 keys, of which the first `expired` have expired. */
const scan = (limit, expired) => {
  const rows = Array.from({ length: 200 }, (_, i) => [
    Uint8Array.of(i),
    encodeRawValue("V1TTL", EMPTY, i < expired ? nowSeconds - 1 : 0)
  ])
  const limits = []
  const view = {
    scan: (_, options, visit) => {
      limits.push(options.limit)
      const inRange = rows.filter(([key]) => Buffer.compare(key, options.start) >= 0)
      inRange.slice(0, options.limit).every(([key, value]) => visit(key, value))
    }
  }
  const pairs = new PairWriter(PairsField.scan)
  const config = { ...defaultStorageConfig, apiVersion: "V1TTL" }
  const options = { reverse: false, keyOnly: false, limit }
  const all = { start: EMPTY, end: EMPTY }
  const walk = new PairWalk(config, nowSeconds, "default", all, options, new ReplyBudget(1e6), pairs)
  walk.step(view, 2_048)
  return {
    limits,
    keys: pairs
      .list()
      .decode()
      .map(({ key }) => key[0]),
    isOver: walk.over
  }
}

test("a scan of two pairs asks for two rows", () => {
  expect(scan(2, 0)).toEqual({ limits: [2], keys: [0, 1], isOver: true })
})

test("a scan passes expired keys in reads that double in length", () => {
  expect(scan(1, 20)).toEqual({ limits: [1, 2, 4, 8, 16], keys: [20], isOver: true })
})
