/** Two writers of one database, and requests that arrive late, must not make the database look like an older copy. */
import { expect, test } from "bun:test"
import { Effect } from "effect"
import { inWorld, keysAt, startWriter } from "../writerWorld.ts"

const withRecords = (store, changed) => ({
  ...store,
  endpoint: { ...store.endpoint, records: { ...store.endpoint.records, ...changed } }
})

for (const hasLog of [true, false]) {
  test(
    `a writer joins although another one ${hasLog ? "continues" : "begins"} the log between its reads of the log and of the marks`,
    inWorld(function* ({ archive, store }) {
      const writeOnce = Effect.fnUntraced(function* (value) {
        const writer = yield* startWriter(store, archive)
        yield* store.write({ a: value })
        yield* writer.flush
        yield* writer.close
      }, Effect.scoped)
      if (hasLog) yield* writeOnce("1")
      const once = yield* Effect.cached(writeOnce("2"))
      const list = (prefix) => Effect.andThen(once, store.endpoint.records.list(prefix))
      const slow = yield* startWriter(withRecords(store, { list }), archive)
      yield* slow.flush
      yield* store.write({ b: "3" })
      yield* slow.flush
      expect(yield* keysAt(archive)).toEqual({ a: "2", b: "3" })
      expect(slow.events).toEqual([])
    })
  )
}

test(
  "a copy of an old claim that arrives late does not replace a newer one",
  inWorld(function* ({ archive, store }) {
    const { records } = store.endpoint
    const sent = []
    const update = (changes) => {
      if (changes.put?.[0].name.includes("/run/")) sent.push(changes)
      return records.update(changes)
    }
    const first = yield* startWriter(withRecords(store, { update }), archive)
    yield* first.flush
    yield* store.write({ a: "1" })
    yield* first.flush
    yield* first.close
    for (const late of sent.slice(0, -1)) yield* records.update(late)
    yield* store.write({ a: "2" })
    yield* (yield* startWriter(store, archive)).flush
    expect(yield* keysAt(archive)).toEqual({ a: "2" })
  })
)
