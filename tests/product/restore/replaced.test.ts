/** A restore that is only paused while another one replaces it. */
import { expect, test } from "bun:test"
import { join } from "node:path"
import { backUp, PreviousEnded, restore } from "@reefkv/backup"
import { encode, fenceSource, kvrpcpb, tikvpb } from "@reefkv/wire"
import { Effect, Fiber, Latch } from "effect"
import { formOf } from "../../../packages/embedded/src/inProcess/StorePart.ts"
import { begunWrite } from "../../../packages/embedded/src/sharing/owner/recordedWrites.ts"
import { replayWrites } from "../../../packages/embedded/src/sharing/owner/replayWrites.ts"
import { scratch } from "../salvage/support.ts"
import { openStore } from "../writerWorld.ts"

const inFolder = (story) => async () => {
  using files = scratch()
  await Effect.runPromise(Effect.scoped(Effect.gen(() => story(files.root))))
}

const optionsOf = (folder: string) => ({ folder, jobs: 1, keepHours: 0, progressOf: () => ({ show() {}, end() {} }) })
const restoreInto = (endpoint, folder: string) => Effect.scoped(restore(Effect.succeed(endpoint), optionsOf(folder)))

const makeBackup = Effect.fnUntraced(function* (folder: string, kind: "raw" | "txn") {
  const source = yield* openStore()
  yield* kind === "raw" ? source.raw.put("key", "restored") : source.write({ key: folder })
  yield* backUp(Effect.succeed(source.endpoint), optionsOf(folder))
  return folder
}, Effect.scoped)

/** Starts a restore, and holds its first batch back. The result lets the batch arrive, and returns the restore's error. */
const pausedRestore = Effect.fnUntraced(function* (endpoint, folder: string) {
  const [isHeld, mayArrive] = [Latch.makeUnsafe(), Latch.makeUnsafe()]
  const hold = (write) =>
    write &&
    ((...args) =>
      isHeld.open.pipe(
        Effect.andThen(mayArrive.await),
        Effect.andThen(() => write(...args))
      ))
  const holding = (kind) => ({ ...kind, write: hold(kind.write), writeIf: hold(kind.writeIf) })
  const data = { ...endpoint.data, kindsFor: (kinds) => endpoint.data.kindsFor(kinds).map(holding) }
  const fiber = yield* Effect.forkScoped(Effect.flip(restoreInto({ ...endpoint, data }, folder)))
  yield* isHeld.await
  return Effect.andThen(mayArrive.open, Fiber.join(fiber))
})

/** Opens a directory twice. The second open connects like another process. */
const openShared = Effect.fnUntraced(function* (directory: string) {
  const owner = yield* openStore({ directory })
  globalThis[Symbol.for("reefkv/directories/2")].clear()
  return { owner, guest: yield* openStore({ directory }) }
})

/** The target, as if its stores could not check a fence. It does not wait for other programs, because there are none. */
const unfenced = (endpoint) => ({ ...endpoint, checksFence: false, mayHaveLeases: undefined })

test(
  "the owner of a directory refuses the raw batch of a guest's replaced restore",
  inFolder(function* (root: string) {
    const folder = yield* makeBackup(join(root, "backup"), "raw")
    const { guest, owner } = yield* openShared(join(root, "db"))
    const noWait = { mayHaveLeases: undefined }
    const wake = yield* pausedRestore({ ...guest.endpoint, ...noWait }, folder)
    yield* restoreInto({ ...owner.endpoint, ...noWait }, folder)
    yield* owner.raw.put("key", "acknowledged")
    expect((yield* wake).message).toContain("has taken over")
    expect(Buffer.from(yield* owner.raw.get("key")).toString()).toBe("acknowledged")
  })
)

test(
  "an unfenced restore into a directory needs a confirmation only while another program has it open",
  inFolder(function* (root: string) {
    const folder = yield* makeBackup(join(root, "backup"), "raw")
    const { guest, owner } = yield* openShared(join(root, "shared"))
    yield* pausedRestore(unfenced(guest.endpoint), folder)
    for (const { endpoint } of [owner, guest]) {
      expect((yield* Effect.flip(restoreInto(endpoint, folder))).message).toContain("--previous-ended")
    }
    const alone = yield* openStore({ directory: join(root, "alone") })
    yield* pausedRestore(unfenced(alone.endpoint), folder)
    expect(yield* restoreInto(alone.endpoint, folder)).toMatchObject({ keys: 1 })
  })
)

test(
  "the next owner of a directory does not replay the raw write of a replaced restore",
  inFolder(function* () {
    const { embedded, endpoint, raw } = yield* openStore()
    const [part] = embedded.parts
    yield* endpoint.records.set("restorer", "current")
    const begun = ["replaced", "current"].map((name) => {
      const value = kvrpcpb.RawBatchPutRequest.create({
        context: kvrpcpb.Context.create({ requestSource: fenceSource("restorer", name) }),
        pairs: [
          kvrpcpb.KvPair.create({ key: formOf(part).rawCodec.encodeKey(Buffer.from(name)), value: Buffer.from("1") })
        ]
      })
      const request = encode(tikvpb.BatchCommandsRequest_Request, { cmd: { case: "rawBatchPut", value } })
      return { ...begunWrite(false, request), end() {} }
    })
    yield* replayWrites({ begun: () => begun }, part)
    expect([yield* raw.get("replaced"), (yield* raw.get("current"))?.length]).toEqual([undefined, 1])
  })
)

test.each([
  ["raw keys", "raw", "other", false, true],
  ["no raw keys", "txn", "other", false, false],
  ["raw keys, with a journal of 0.13", "raw", "other", true, true],
  ["the same backup, with a journal of 0.13", "txn", "first", true, false]
])("without a fence, a backup without raw keys meets a paused restore of %s", (_, kind, second, isOld, isRefused) =>
  inFolder(function* (root: string) {
    const first = yield* makeBackup(join(root, "first"), kind)
    yield* makeBackup(join(root, "other"), "txn")
    const target = { ...unfenced((yield* openStore()).endpoint), isAlone: undefined }
    yield* pausedRestore(target, first)
    if (isOld) {
      const { hasRawKeys: _raw, isFenced: _fenced, ...old } = JSON.parse(yield* target.records.get("restore"))
      yield* target.records.set("restore", JSON.stringify(old))
    }
    const replace = restoreInto(target, join(root, second))
    if (isRefused) expect((yield* Effect.flip(replace)).message).toContain("--previous-ended")
    expect(yield* Effect.provideService(replace, PreviousEnded, isRefused)).toMatchObject({ keys: 1 })
  })()
)

test(
  "the raw keys of a paused restore still count after the restore that replaced it was killed at once",
  inFolder(function* (root: string) {
    const [raw, txn] = [yield* makeBackup(join(root, "raw"), "raw"), yield* makeBackup(join(root, "txn"), "txn")]
    const target = { ...(yield* openStore()).endpoint, isAlone: undefined, mayHaveLeases: undefined }
    yield* pausedRestore(target, raw)
    const fence = yield* target.records.get("restorer")
    const update = (changes) => Effect.andThen(target.records.update(changes), Effect.interrupt)
    yield* Fiber.await(
      yield* Effect.forkScoped(restoreInto({ ...target, records: { ...target.records, update } }, txn))
    )
    expect(yield* target.records.get("restorer")).not.toBe(fence)
    expect((yield* Effect.flip(restoreInto(unfenced(target), txn))).message).toContain("--previous-ended")
  })
)
