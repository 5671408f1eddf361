/** An archive with two bases, and views of it with faults. */
import { expect } from "bun:test"
import { makeMemoryArchive, readTimeline } from "@reefkv/backup"
import { Effect } from "effect"
import { dayMs, moment, startWriter, viewOf } from "../writerWorld.ts"

/** A store keeps a value of more than 2,048 bytes in a second row. */
const long = "l".repeat(2_049)

export const twoBases = Effect.fnUntraced(function* ({ archive, skip, store }) {
  yield* store.write({ grows: "s".repeat(2_048), shrinks: long, deleted: long, empty: "", first: "1", kept: long })
  yield* store.raw.put("raw", "bytes")
  const writer = yield* startWriter(store, archive)
  yield* writer.flush
  const early = yield* moment
  yield* store.write({ first: undefined, between: long.repeat(8) })
  yield* writer.flush
  const quiet = { at: yield* moment, all: yield* store.all }
  yield* skip(2 * dayMs)
  yield* writer.flush
  yield* store.write({ grows: long, shrinks: "s", deleted: undefined, added: "1" })
  yield* writer.flush
  yield* writer.close
  const { bases } = yield* readTimeline(archive)
  expect(bases).toHaveLength(2)
  return { archive: viewOf(archive), bases, early, quiet, all: yield* store.all }
})

export const without = ({ objects }, isLost: (name: string) => boolean) =>
  makeMemoryArchive({ objects: new Map([...objects].filter(([name]) => !isLost(name))) })

/** `names` receives the name of each download. */
export const counting = (archive) => {
  const names: Array<string> = []
  const read = (name: string) => Effect.tap(archive.read(name), (found) => Effect.sync(() => found && names.push(name)))
  return { ...archive, read, names }
}
