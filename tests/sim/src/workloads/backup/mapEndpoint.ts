/**
 * A restore target that stores the data in maps. The real targets have their own tests, and a second cluster would
 * double the cost of a run.
 */
import type { BackupEndpoint } from "@reefkv/backup"
import { compareBytes } from "@reefkv/wire"
import { Effect } from "effect"
import { decodeUtf8 } from "./Witness.ts"

const mapRecords = (): BackupEndpoint["records"] => {
  const texts = new Map<string, string>()
  return {
    get: (name) => Effect.sync(() => texts.get(name)),
    set: (name, text) => Effect.sync(() => void (text === undefined ? texts.delete(name) : texts.set(name, text))),
    list: (prefix) =>
      Effect.sync(() => [...texts].flatMap(([name, text]) => (name.startsWith(prefix) ? { name, text } : []))),
    update: ({ onlyIf, put = [], remove = [] }) =>
      Effect.sync(() => {
        if (onlyIf !== undefined && (texts.get(onlyIf.name) ?? "") !== onlyIf.text) return
        for (const name of remove) texts.delete(name)
        for (const { name, text } of put) texts.set(name, text)
      })
  }
}

const mapData = (kind: "raw" | "txn", entries: Map<string, string>): BackupEndpoint["data"]["kinds"][number] => ({
  kind,
  pages: ({ end, start }) => {
    const page = [...entries]
      .map(([key, value]) => ({ key: Buffer.from(key), value: Buffer.from(value), expiresAt: 0 }))
      .filter(({ key }) => compareBytes(key, start) >= 0 && (end.length === 0 || compareBytes(key, end) < 0))
      .sort((a, b) => compareBytes(a.key, b.key))
    const pages = [page]
    return Effect.sync(() => pages.pop())
  },
  write: (written) =>
    Effect.sync(() => {
      for (const { key, value } of written) {
        if (value === undefined) entries.delete(decodeUtf8(key))
        else entries.set(decodeUtf8(key), decodeUtf8(value))
      }
      return written.filter(({ value }) => value !== undefined).length
    })
})

/** `txn` and `raw` receive the restored keys and values, which must be text. */
export const mapEndpoint = () => {
  const [txn, raw] = [new Map<string, string>(), new Map<string, string>()]
  const kinds = [mapData("txn", txn), mapData("raw", raw)]
  const timestamp = Effect.succeed(1n)
  const endpoint: BackupEndpoint = {
    noun: "database",
    clusterId: 1n,
    records: mapRecords(),
    data: {
      form: { apiVersion: "DUAL", keyspace: undefined },
      kinds,
      kindsFor: (wanted) => kinds.filter(({ kind }) => wanted.includes(kind)),
      families: [],
      timestamp,
      heldTimestamp: () => timestamp,
      openCommitFeed: undefined,
      nowSeconds: () => 0
    },
    leftOut: Effect.succeed([]),
    raiseTimestamps: () => Effect.void,
    regions: Effect.succeed([]),
    hold: () => Effect.die("a restore holds no versions")
  }
  return { endpoint, txn, raw }
}
