/** The gate of a half-restored database, for a client that knows of the mark only by asking, as in a cluster. */
import { expect, test } from "bun:test"
import { abandonRestore, makeMemoryArchive, restoreAt } from "@reefkv/backup"
import { guardRestores, KvError, makeKv } from "@reefkv/client"
import { Effect } from "effect"
import { clientsOf } from "../../../packages/embedded/src/inProcess/StorePart.ts"
import { virtualStore } from "../virtualStore.ts"
import { openStore, startWriter, until } from "../writerWorld.ts"

const refusal = { reason: "refused", code: "half-restored" }
const cut = new KvError({ reason: "unavailable", message: "cut" })

const setUp = async () => {
  const world = await virtualStore()
  const [source, target, archive] = [await world.run(openStore()), await world.run(openStore()), makeMemoryArchive()]
  await world.run(Effect.all([source.write({ a: "1", b: "2" }), source.raw.put("raw", "3")]))
  const writer = await world.run(startWriter(source, archive))
  await world.run(until("the base", () => writer.status().state === "following"))
  await world.run(writer.close)

  const scheduler = { checks: 0, isAway: false }
  const [part] = target.embedded.parts
  const updateBackupState = (request, deadlineMs) =>
    Effect.suspend(() => {
      scheduler.checks++
      return scheduler.isAway ? Effect.never : part.pd.updateBackupState(request, deadlineMs)
    })
  const pd = { ...part.pd, isRestoring: undefined, updateBackupState }
  const clients = await world.run(clientsOf([{ ...part, pd }], {}))
  await world.run(guardRestores(clients))
  const endpoint = { ...target.endpoint, mayHaveLeases: Effect.succeed(true) }
  /** The endpoint, with a step after each change of the restore's records. */
  const withStep = (step: (changes) => Effect.Effect<unknown, KvError>) => {
    const { records } = endpoint
    const update = (changes) => Effect.tap(records.update(changes), () => step(changes))
    return { ...endpoint, records: { ...records, update } }
  }
  const interrupted = withStep(() => Effect.flatMap(target.all, (all) => ("a" in all ? cut : Effect.void)))
  return {
    ...world,
    archive,
    endpoint,
    scheduler,
    target,
    withStep,
    program: makeKv(clients, async () => {}),
    restoreHalf: () => expect(world.run(restoreAt(archive, interrupted))).rejects.toThrow("cut")
  }
}

test("a running program is refused from before the first restored key until the end of the restore", async () => {
  await using world = await setUp()
  const { program } = world
  const changes = program.watch()[Symbol.asyncIterator]()
  const seen: Array<unknown> = []
  const first = changes.next().then(({ value }) => seen.push(value))
  expect(await program.snapshot().get("a")).toBeUndefined()
  await world.restoreHalf()
  for (const call of [
    () => program.snapshot().get("a"),
    () => program.snapshot().scan().toArray(),
    () => program.transaction((tx) => tx.put("c", "4")),
    () => program.get("raw"),
    () => program.put("raw", "4"),
    () => program.watch()[Symbol.asyncIterator]().next()
  ]) {
    await expect(call()).rejects.toMatchObject(refusal)
  }
  await world.clock.pause(5_000)
  expect(seen).toEqual([])

  await world.run(restoreAt(world.archive, world.endpoint))
  expect([await program.snapshot().getString("b"), await program.getString("raw")]).toEqual(["2", "3"])
  await first
  expect(seen).toMatchObject([{ type: "put" }])
  await changes.return?.()
})

test("a write that is acknowledged just after the mark was set ends the restore, and stays", async () => {
  await using world = await setUp()
  const write = Effect.promise(() => world.program.transaction((tx) => tx.put("a", "new")))
  const target = world.withStep(({ remove }) => (remove?.includes("restore") ? Effect.void : write))
  await expect(world.run(restoreAt(world.archive, target))).rejects.toThrow("is not empty: it has the key a")
  expect(await world.program.snapshot().getString("a")).toBe("new")
})

test("checks depend on time and not on calls, and end when the client is idle", async () => {
  await using world = await setUp()
  for (let i = 0; i < 500; i++) await Promise.all([world.program.get("raw"), world.clock.pause(10)])
  expect(world.scheduler.checks).toBeWithin(10, 13)
  await world.clock.pause(15_000)
  const before = world.scheduler.checks
  await world.clock.pause(60_000)
  expect(world.scheduler.checks).toBe(before)
  await world.restoreHalf()
  await expect(world.program.get("raw")).rejects.toMatchObject(refusal)
})

test.each([false, true])("without the scheduler, the last answer holds (half restored: %p)", async (isHalf) => {
  await using world = await setUp()
  if (isHalf) await world.restoreHalf()
  const outcome = () =>
    world.program.put("k", "v").then(
      () => "stored",
      ({ code }) => code
    )
  const expected = isHalf ? "half-restored" : "stored"
  expect(await outcome()).toBe(expected)
  world.scheduler.isAway = true
  await world.clock.pause(30_000)
  expect(await outcome()).toBe(expected)
})

test("giving a restore up empties its target, also after an interruption, and no restore resumes in between", async () => {
  await using world = await setUp()
  const { archive, endpoint, program } = world
  await world.restoreHalf()
  await expect(world.run(abandonRestore(world.withStep(() => Effect.fail(cut))))).rejects.toThrow("cut")
  await expect(program.get("raw")).rejects.toMatchObject(refusal)
  await expect(world.run(restoreAt(archive, endpoint))).rejects.toThrow("has an unfinished restore")
  await world.run(abandonRestore(endpoint))
  expect([await program.snapshot().scan().toArray(), await program.scan().toArray()]).toEqual([[], []])

  await world.run(restoreAt(archive, endpoint))
  await expect(world.run(abandonRestore(endpoint))).rejects.toThrow("has no unfinished restore")
  expect(await world.run(world.target.all)).toEqual({ a: "1", b: "2" })
})
