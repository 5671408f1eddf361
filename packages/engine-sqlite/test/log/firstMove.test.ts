/** A `raft.db` of release 0.1 has groups and entries, but no `next_seq` until its first move has ended. */
import { expect, test } from "bun:test"
import { join } from "node:path"
import { copyRunningStore, runScoped } from "@reefkv/engine/testing"
import Database from "better-sqlite3"
import { Effect } from "effect"
import { makeSqliteRaftLog } from "../../src/index.ts"
import { newPath } from "../temporary.ts"

const open = (directory: string) => makeSqliteRaftLog({ directory, checkpointWorker: false, syncThread: false })
const entryOf = (index: number) => ({ index, term: 1, kind: 0, data: new Uint8Array(100_000).fill(index) })
const append = (log, index: number) => log.append([{ groupId: 1, entries: [entryOf(index)] }])

test("a kill during the first move into a raft.db without next_seq loses no entry", () =>
  runScoped(
    Effect.gen(function* () {
      const [directory, killed] = [yield* newPath, yield* newPath]
      yield* Effect.scoped(Effect.flatMap(open(directory), (log) => append(log, 1)))
      const old = new Database(join(directory, "raft.db"))
      for (const name of old.prepare("SELECT name FROM sqlite_schema WHERE type = 'trigger'").pluck().all())
        old.exec(`DROP TRIGGER ${name}`)
      old.exec("DROP TABLE raft_digest; DELETE FROM store_info WHERE name = 'next_seq'").close()

      const log = yield* open(directory)
      for (let index = 2; index <= 50; index++) yield* append(log, index)
      // The move skips the compacted entries, which leaves a gap until its last transaction writes the mark.
      yield* log.compact([{ groupId: 1, mark: { index: 10, term: 1 } }])
      const file = new Database(join(directory, "raft.db"), { readonly: true })
      yield* Effect.addFinalizer(() => Effect.sync(() => file.close()))
      const valueIn = (query: string) => file.prepare(query).pluck().get()
      const hasMoved = () => valueIn("SELECT max(log_index) FROM raft_entry") > 10
      for (let step = 0; step < 200 && !hasMoved(); step++) yield* log.reclaim
      expect([hasMoved(), valueIn("SELECT truncated_index FROM raft_group")]).toEqual([true, 0])
      copyRunningStore(directory, killed)

      const recovered = yield* open(killed)
      expect(recovered.group(1).lastIndex).toBe(50)
      expect(recovered.entries(1, 11, 51, Infinity).map(({ data }) => data[0])).toEqual(
        Array.from({ length: 40 }, (_, i) => 11 + i)
      )
    })
  ))
