/**
 * A process that opens a store and writes until it is killed. It continues the numbers of the process before it, and prints
 * "written" or "synced" with the number of each batch.
 */
import { WriteBatch } from "@reefkv/engine"
import { Effect } from "effect"
import { makeRocksdbStore } from "../src/store.ts"

const [directory] = process.argv.slice(2)
if (directory === undefined) throw new Error("usage: killedStore <directory>")

const numberBytes = (n: number) => Uint8Array.of(n >> 16, (n >> 8) & 255, n & 255)

await Effect.runPromise(
  Effect.scoped(
    Effect.gen(function* () {
      const { engine, raftLog } = yield* makeRocksdbStore({ directory, writeBufferBytes: 64 * 1024 })
      const last = engine.latest.get("raft", Uint8Array.of(1))
      const first = last === undefined ? 1 : ((last[0]! << 16) | (last[1]! << 8) | last[2]!) + 1
      const stored = raftLog.group(1)?.lastIndex ?? 0
      for (let n = first; ; n++) {
        const sync = n % 16 === 0
        if (n > stored) {
          yield* raftLog.append([{ groupId: 1, entries: [{ index: n, term: 1, kind: 0, data: numberBytes(n) }] }])
        }
        const batch = new WriteBatch()
          .put("default", numberBytes(n), new Uint8Array(3000))
          .put("raft", Uint8Array.of(1), numberBytes(n))
        yield* engine.write(batch, { sync })
        process.stdout.write(`${sync ? "synced" : "written"} ${n}\n`)
        yield* Effect.yieldNow
      }
    })
  )
)
