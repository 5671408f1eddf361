/** A restore is paused before each of its requests in turn, is given up meanwhile, and then wakes. */
import { expect, test } from "bun:test"
import { join } from "node:path"
import { abandonRestore, backUp, embeddedEndpoint, makeMemoryArchive, restore, restoreAt } from "@reefkv/backup"
import { Effect, Fiber, Latch, Stream } from "effect"
import { clientsOf } from "../../../packages/embedded/src/inProcess/StorePart.ts"
import { scratch } from "../salvage/support.ts"
import { virtualStore } from "../virtualStore.ts"
import { openStore, startWriter, until } from "../writerWorld.ts"

/**
 * An endpoint of the target. Its writing request number `at`, and all its later requests, wait until `wake`. With two
 * `phases`, the store only locks the keys of a prewrite.
 */
const pausing = Effect.fnUntraced(function* ({ embedded }, at: number, phases: number) {
  const [part] = embedded.parts
  const [isPaused, awake] = [Latch.makeUnsafe(), Latch.makeUnsafe()]
  const held: Array<() => void> = []
  const writes: Array<string> = []
  const mustWait = (name: string, isWrite: boolean): boolean => {
    if (isWrite && writes.push(name) > at) isPaused.openUnsafe()
    return writes.length > at && !awake.isOpen()
  }
  const connection = part.stores.connected(part.storeId)
  const own = connection.lane()
  const lane = {
    features: own.features,
    withdraw: (ticket) => own.withdraw(ticket),
    send: (ticket) => {
      const name = ticket.request.case
      if (name === "prewrite" && phases === 2) Object.assign(ticket.request.value, { tryOnePc: false })
      if (mustWait(name, /prewrite|commit|Put|Delete/.test(name))) held.push(() => own.send(ticket))
      else own.send(ticket)
    }
  }
  const updateBackupState = (request, deadlineMs) =>
    Effect.suspend(() => (mustWait("record", request.put.length > 0) ? awake.await : Effect.void)).pipe(
      Effect.andThen(part.pd.updateBackupState(request, deadlineMs))
    )
  const stores = { ...part.stores, connected: () => ({ ...connection, lane: () => lane }) }
  const parts = [{ ...part, pd: { ...part.pd, updateBackupState }, stores }]
  const endpoint = yield* embeddedEndpoint(yield* clientsOf(parts, {}), { ...embedded, parts })
  const wake = Effect.sync(() => {
    awake.openUnsafe()
    for (const send of held.splice(0)) send()
  })
  return { endpoint, isPaused, wake, writes }
})

const stateOf = Effect.fnUntraced(function* (target) {
  const raw = yield* Stream.runCollect(target.raw.scan({}))
  return { rows: yield* target.all, raw, records: yield* target.endpoint.records.list("") }
})

test.each([
  ["manual", 1],
  ["continuous", 2]
])("an abandoned restore of a %s backup writes nothing more (phases of a commit: %d)", async (kind, phases) => {
  using files = scratch()
  await using world = await virtualStore()
  const options = { folder: join(files.root, "backup"), jobs: 1, progressOf: () => ({ show() {}, end() {} }) }
  const archive = makeMemoryArchive()
  const story = Effect.gen(function* () {
    const source = yield* openStore()
    yield* Effect.all([source.write({ a: "1" }), source.raw.put("raw", "2")])
    if (kind === "manual") yield* backUp(Effect.succeed(source.endpoint), { ...options, keepHours: 0 })
    else {
      const writer = yield* startWriter(source, archive)
      yield* until("the base", () => writer.status().state === "following")
      yield* Effect.all([source.write({ b: "3" }), source.raw.put("later", "4"), Effect.sleep(5_000)])
      yield* writer.close
    }
    const pausedAt = new Set<string>()
    // The first write is the mark, without which there is nothing to give up.
    for (let at = 1; ; at++) {
      const target = yield* openStore()
      const { endpoint, isPaused, wake, writes } = yield* pausing(target, at, phases)
      const restoring = kind === "manual" ? restore(Effect.succeed(endpoint), options) : restoreAt(archive, endpoint)
      const fiber = yield* Effect.forkScoped(Effect.scoped(restoring))
      yield* Effect.raceFirst(isPaused.await, Fiber.join(fiber))
      if (writes.length <= at) return pausedAt
      pausedAt.add(writes[at])
      yield* abandonRestore(target.endpoint)
      const abandoned = yield* stateOf(target)
      expect(abandoned).toMatchObject({ rows: {}, raw: [] })
      yield* wake
      expect((yield* Effect.flip(Fiber.join(fiber))).message).toContain("has taken over")
      expect({ at: writes[at], ...(yield* stateOf(target)) }).toEqual({ at: writes[at], ...abandoned })
      yield* target.close
    }
  })
  const requests = ["prewrite", "rawBatchPut", "record", ...(phases === 2 ? ["commit"] : [])]
  expect(await world.run(Effect.scoped(story))).toEqual(new Set(requests))
})
