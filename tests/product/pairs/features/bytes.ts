/** `db.raw`. Its transactions have no index entries, so a size is exactly their number of keys. */
import { type Features, numbers, type Side } from "../Feature.ts"
import { same, textOf } from "../Model.ts"
import { thresholdOf, usualSize, versionsPerKey } from "../thresholds.ts"

type Pair = readonly [key: string, value: string]

export const pairsOf = ({ name, size }: Pick<Side, "name" | "size">, round: number): Array<Pair> =>
  numbers(size.count).map((i) => [`${name}/${String(i).padStart(5, "0")}`, textOf(round + i, size.bytes)])

const checkedKeysMax = thresholdOf("wire/checkedReads.CHECKED_KEYS_MAX")

const decoded = (bytes: Uint8Array | undefined) => bytes && Buffer.from(bytes).toString()

export const bytes: Features = {
  "raw-keys": {
    hasOwnData: true,
    run: (side) =>
      side.together(async (round) => {
        const { raw } = side.db
        const range = { prefix: `${side.name}/` }
        const pairs = pairsOf(side, round)
        await raw.putMany(pairs)
        const scanned = await Array.fromAsync(raw.scan(range).strings())
        same("scan", scanned, pairs)
        const values = await raw.getMany(pairs.map(([key]) => key))
        same(
          "getMany",
          values.map(decoded),
          pairs.map(([, value]) => value)
        )
        const [key, value] = pairs[0]!
        same("compareAndSwap", (await raw.compareAndSwap(key, value, "swapped")).swapped, true)
        same("get", await raw.getString(key), "swapped")
        await raw.deleteRange(range)
        same("scan after deleteRange", await raw.scan(range).toArray(), [])
        return scanned.map(([, text]) => text)
      })
  },

  "raw-transactions": {
    hasOwnData: true,
    run: (side) =>
      side.together(async (round) => {
        const { raw } = side.db
        const range = { prefix: `${side.name}/` }
        const pairs = pairsOf(side, round)
        for (let version = 1; version <= versionsPerKey; version++) {
          await raw.transaction((tx) => {
            for (const [key, value] of pairs) tx.put(key, version === versionsPerKey ? value : "replaced")
          })
        }
        const scanned = await Array.fromAsync(raw.snapshot().scan(range).strings())
        same("scan", scanned, pairs)
        const marker = `${side.name}/read`
        // The store checks few keys itself. Only with these does the client check large values, in batches.
        const absent = numbers(side.size.bytes > usualSize.bytes ? checkedKeysMax : 0).map((i) => `${marker}/${i}`)
        await raw.transaction(
          async (tx) => {
            // A commit checks a read separately only if the transaction does not write its key.
            await tx.getMany([...pairs.map(([key]) => key), ...absent])
            tx.put(marker, "")
          },
          { isolation: "serializable" }
        )
        await raw.transaction(
          async (tx) => {
            tx.delete(marker)
            const values = await tx.getMany(pairs.map(([key]) => key))
            same(
              "getMany",
              values.map(decoded),
              pairs.map(([, value]) => value)
            )
            for (const [key] of pairs) tx.delete(key)
          },
          { isolation: "serializable" }
        )
        same("scan after the deletion", await raw.snapshot().scan(range).toArray(), [])
        return scanned.map(([, text]) => text)
      })
  }
}
