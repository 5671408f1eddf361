/** The contents of a small store, and a dump of them that does not use the code of the conversion. */
import { allFamilies, type EngineService, type RaftLogService, WriteBatch } from "@reefkv/engine"
import { dumpLog, everything, hex } from "@reefkv/engine/testing"
import { EMPTY } from "@reefkv/wire"
import { Effect } from "effect"

export interface Store {
  readonly engine: EngineService
  readonly raftLog: RaftLogService
}

export const text = (value: string) => new TextEncoder().encode(value)

export const entry = (index: number) => ({ index, term: 3, kind: index % 3, data: text(`entry ${index}`) })

/** Two rows in each family and `count` more in one. Group 2 has `count` entries from index 8, and two groups have none. */
export const fill = ({ engine, raftLog }: Store, count = 3) => {
  const batch = new WriteBatch()
  for (const cf of allFamilies) batch.put(cf, text("k"), text(`value in ${cf}`)).put(cf, text("k\0"), EMPTY)
  for (let i = 0; i < count; i++) batch.put("write", text(`row ${i}`), text(`${i}`))
  const entries = Array.from({ length: count }, (_, i) => entry(8 + i))
  const appended = raftLog.append([
    { groupId: 1, entries: [], state: text("only a vote") },
    { groupId: 2, entries, reset: { index: 7, term: 2 }, state: text("state") },
    { groupId: 9, entries: [], reset: { index: 5, term: 5 } }
  ])
  return Effect.andThen(engine.write(batch, { sync: true }), appended)
}

export const dump = ({ engine, raftLog }: Store) => {
  const lines = dumpLog(raftLog)
  for (const cf of allFamilies) {
    engine.latest.scan(cf, { ...everything, limit: 1e6 }, (key, value) => {
      lines.push(`${cf} ${hex(key)} ${hex(value)}`)
    })
  }
  return lines
}
