/** The target of a restore, as a map. The real targets have tests of their own, and a second cluster would double the cost of a run. */
import type { BackupEndpoint } from "@reefkv/backup/internal"
import { compareBytes, type Item } from "@reefkv/wire"
import { Effect } from "effect"

export const hexOf = (bytes: Uint8Array): string => Buffer.from(bytes).toString("hex")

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

/** `items` receives the restored keys, by their hex form. */
export const mapEndpoint = (items: Map<string, Item>): BackupEndpoint => {
  const txn: BackupEndpoint["data"]["kinds"][number] = {
    kind: "txn",
    pages: ({ end, start }) => {
      const page = [...items.values()]
        .filter(({ key }) => compareBytes(key, start) >= 0 && (end.length === 0 || compareBytes(key, end) < 0))
        .sort((a, b) => compareBytes(a.key, b.key))
      const pages = [page]
      return Effect.sync(() => pages.pop())
    },
    write: (written) =>
      Effect.sync(() => {
        for (const { key, value } of written) {
          if (value === undefined) items.delete(hexOf(key))
          else items.set(hexOf(key), { key: Uint8Array.from(key), value: Uint8Array.from(value), expiresAt: 0 })
        }
        return written.filter(({ value }) => value !== undefined).length
      })
  }
  const timestamp = Effect.succeed(1n)
  return {
    noun: "database",
    clusterId: 1n,
    records: mapRecords(),
    data: {
      form: { apiVersion: "V1", keyspace: undefined },
      kinds: [txn],
      kindsFor: () => [txn],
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
}
