/** The log is applied exactly: for keys of any bytes, and after an interruption. */
import { expect, test } from "bun:test"
import { restoreAt } from "@reefkv/backup"
import { Effect, Stream } from "effect"
import { inWorld, openStore, startWriter } from "../writerWorld.ts"

test(
  "keys that differ only in bytes that are no UTF-8 stay apart",
  inWorld(function* ({ archive, store }) {
    const writer = yield* startWriter(store, archive)
    yield* writer.flush
    const bytes = [0x80, 0xfe, 0xff]
    for (const byte of bytes) {
      yield* store.txn.transaction((own) => Effect.sync(() => own.put(Uint8Array.of(1, byte), Uint8Array.of(byte))))
    }
    yield* writer.flush
    const { endpoint, txn } = yield* openStore()
    expect(yield* restoreAt(archive, endpoint)).toMatchObject({ changes: bytes.length })
    const entries = yield* Stream.runCollect(txn.snapshot().scan())
    expect(entries.map(([key, value]) => [...key, ...value])).toEqual(bytes.map((byte) => [1, byte, byte]))
  })
)

test(
  "a restore that fails while it writes a long log does not skip those changes when it continues",
  inWorld(function* ({ archive, store }) {
    yield* store.write({ base: "1" })
    const writer = yield* startWriter(store, archive)
    yield* writer.flush
    // The restore records its position after 8 MiB, if more objects follow.
    const names = Array.from({ length: 10 }, (_, i) => `log${i}`)
    for (const name of names) {
      yield* store.write({ [name]: "x".repeat(1024 * 1024) })
      yield* writer.flush
    }
    const { endpoint, ...target } = yield* openStore()
    const failingInLog = (kind) => ({
      ...kind,
      writeIf: undefined,
      write: (items) =>
        items.some(({ key }) => String(Buffer.from(key)).startsWith("log")) ? Effect.fail("crash") : kind.write(items)
    })
    const data = { ...endpoint.data, kindsFor: (kinds) => endpoint.data.kindsFor(kinds).map(failingInLog) }
    expect(yield* Effect.flip(restoreAt(archive, { ...endpoint, data }))).toBe("crash")
    expect(Object.keys(yield* target.all)).toEqual(["base"])
    yield* restoreAt(archive, endpoint)
    expect(Object.keys(yield* target.all)).toEqual(["base", ...names])
  })
)
