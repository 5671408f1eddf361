/** No request undoes a commit whose client has stopped before its last locks were gone, and none commits a transaction that has failed. */
import { expect, spyOn, test } from "bun:test"
import { composeTimestamp, encodeMemcomparable, kvrpcpb, type Method, services } from "@reefkv/wire"
import type { CommandRequest } from "../../src/command/Command.ts"
import { commandOf } from "../../src/runner/commands.ts"
import { bytes, makeWorld, text } from "../support/world.ts"

const { KvBatchRollback, KvCheckTxnStatus, KvCleanup, KvCommit, KvGet, KvPrewrite, KvResolveLock } =
  services.Tikv.methods
const startVersion = composeTimestamp(1_000, 0)
const later = composeTimestamp(9_000, 0)

/** The primary key `a` and the key `z`, in two regions. */
const stage = async () => {
  const world = await makeWorld({ apiVersion: "V1" })
  world.router.split(1, [encodeMemcomparable(bytes("m"))])
  while (world.storage.stats().leadersWithoutTimestamp > 0) await new Promise(setImmediate)
  const regionOf = (key: string) => world.router.regionByKey(encodeMemcomparable(bytes(key)))!.region.id
  const send = <Request extends CommandRequest, Response>(
    key: string,
    method: Method<Request, Response>,
    fields: Partial<Request>
  ) => world.call(commandOf(method)!, method.request.create({ ...fields, context: world.context(regionOf(key)) }))
  const prewrite = (key: string, useAsyncCommit: boolean) =>
    send(key, KvPrewrite, {
      mutations: [kvrpcpb.Mutation.create({ key: bytes(key), value: bytes("new") })],
      primaryLock: bytes("a"),
      startVersion,
      lockTtl: 3_000,
      useAsyncCommit,
      secondaries: useAsyncCommit && key === "a" ? [bytes("z")] : []
    })
  const read = async (key: string) => {
    const { error, value } = await send(key, KvGet, { key: bytes(key), version: later })
    return error === undefined ? text(value) : "locked"
  }
  return { world, regionOf, send, prewrite, read, [Symbol.asyncDispose]: world.close }
}
type Stage = Awaited<ReturnType<typeof stage>>

/** Returns the commit timestamp. */
const lockBoth = async (s: Stage) => {
  await s.prewrite("a", true)
  return (await s.prewrite("z", true)).minCommitTs
}
const putTaken = async (s: Stage, ts: bigint) => {
  const key = bytes("taken")
  const mutations = [kvrpcpb.Mutation.create({ key, value: key })]
  await s.send("taken", KvPrewrite, { mutations, primaryLock: key, startVersion: ts })
  await s.send("taken", KvCommit, { keys: [key], startVersion: ts, commitVersion: ts + 1n })
}
const checkTaken = (s: Stage) =>
  s.send("taken", KvPrewrite, {
    mutations: [kvrpcpb.Mutation.create({ op: kvrpcpb.Op.CheckNotExists, key: bytes("taken") })],
    primaryLock: bytes("a"),
    startVersion,
    useAsyncCommit: true
  })

const status = (key: string) => ({ primaryKey: bytes(key), lockTs: startVersion, currentTs: later })
const rollbacks = {
  Cleanup: (s, key) => s.send(key, KvCleanup, { key: bytes(key), startVersion }),
  "a forced CheckTxnStatus": (s, key) => s.send(key, KvCheckTxnStatus, { ...status(key), forceSyncCommit: true }),
  BatchRollback: (s, key) => s.send(key, KvBatchRollback, { keys: [bytes(key)], startVersion }),
  "ResolveLock of a key": (s, key) => s.send(key, KvResolveLock, { keys: [bytes(key)], startVersion }),
  "ResolveLock of a region": (s, key) => s.send(key, KvResolveLock, { startVersion }),
  "ResolveLock of GC": (s, key) =>
    s.send(key, KvResolveLock, { txnInfos: [kvrpcpb.TxnInfo.create({ txn: startVersion })] })
} satisfies Record<string, (s: Stage, key: string) => Promise<unknown>>

for (const [name, rollBack] of Object.entries(rollbacks)) {
  for (const [first, second] of [
    ["a", "z"],
    ["z", "a"]
  ] as const) {
    const isOwner = name === "BatchRollback"
    test(`${name} at ${first} ${isOwner ? "ends an async commit that has all its locks" : "keeps an async commit"}`, async () => {
      await using s = await stage()
      for (const key of [first, second]) expect((await s.prewrite(key, true)).minCommitTs).toBeGreaterThan(0n)
      for (const key of [first, second]) await rollBack(s, key)
      expect([await s.read("a"), await s.read("z")]).toEqual(isOwner ? ["", ""] : ["new", "new"])
    })

    test(`${name} at ${first} keeps an async commit whose key ${second} is committed`, async () => {
      await using s = await stage()
      await s.send(second, KvCommit, { keys: [bytes(second)], startVersion, commitVersion: await lockBoth(s) })
      await rollBack(s, first)
      expect([await s.read("a"), await s.read("z")]).toEqual(["new", "new"])
    })

    test(`${name} at ${second} commits nothing after the client's rollback at ${first}`, async () => {
      await using s = await stage()
      await lockBoth(s)
      expect(await rollbacks.BatchRollback(s, first)).toMatchObject({ error: undefined, regionError: undefined })
      await rollBack(s, second)
      expect([await s.read("a"), await s.read("z")]).toEqual(["", ""])
    })

    test(`${name} at ${first} ends an async commit that lacks a lock`, async () => {
      await using s = await stage()
      await s.prewrite(first, true)
      expect(await rollBack(s, first)).toMatchObject({ error: undefined, regionError: undefined })
      expect((await s.prewrite(second, true)).errors).toHaveLength(1)
      expect([await s.read("a"), await s.read("z")]).toEqual(["", ""])
    })
  }

  test(`${name} keeps the secondary key of a commit in two phases`, async () => {
    await using s = await stage()
    for (const key of ["a", "z"]) await s.prewrite(key, false)
    await s.send("a", KvCommit, { keys: [bytes("a")], startVersion, commitVersion: startVersion + 5n })
    await rollBack(s, "z")
    expect(await s.read("z")).toBe("new")
  })

  test(`${name} ends an async commit that a store has declined`, async () => {
    await using s = await stage()
    for (const key of ["a", "z"]) await s.prewrite(key, key === "a")
    for (const key of ["a", "z"]) await rollBack(s, key)
    expect([await s.read("a"), await s.read("z")]).toEqual(["", ""])
  })
}

test("CheckTxnStatus answers with the commit timestamp once the lock of an async commit has expired", async () => {
  await using s = await stage()
  await s.prewrite("a", true)
  expect((await s.send("a", KvCheckTxnStatus, { ...status("a"), currentTs: startVersion + 9n })).lockTtl).toBe(3_000)
  const { minCommitTs } = await s.prewrite("z", true)
  expect(await s.send("a", KvCheckTxnStatus, status("a"))).toMatchObject({ lockTtl: 0, commitVersion: minCommitTs })
})

test("a delayed copy of a check that has passed does not undo the commit", async () => {
  await using s = await stage()
  await lockBoth(s)
  expect((await checkTaken(s)).errors).toEqual([])
  await putTaken(s, startVersion + 50n)
  expect((await checkTaken(s)).errors[0]?.conflict).toBeDefined()
  for (const key of ["a", "z"]) await rollbacks.Cleanup(s, key)
  expect([await s.read("a"), await s.read("z")]).toEqual(["new", "new"])
})

test("while another region is unavailable, only the transaction's own client can roll it back", async () => {
  await using s = await stage()
  await s.prewrite("a", true)
  const { router } = s.world
  const own = router.region(s.regionOf("a"))
  spyOn(router, "regionByKey").mockImplementation((key) => (text(key) < "m" ? own : undefined))
  expect((await rollbacks.Cleanup(s, "a")).regionError?.staleCommand).toBeDefined()
  expect(await s.read("a")).toBe("locked")
  await rollbacks.BatchRollback(s, "a")
  expect(await s.read("a")).toBe("")
})

test("a ResolveLock of several transactions keeps an async commit behind one that it rolls back", async () => {
  await using s = await stage()
  const lost = startVersion - 1n
  const mutations = [kvrpcpb.Mutation.create({ key: bytes("n"), value: bytes("lost") })]
  await s.send("n", KvPrewrite, { mutations, primaryLock: bytes("b"), startVersion: lost, lockTtl: 3_000 })
  for (const key of ["a", "z"]) await s.prewrite(key, true)
  await s.send("z", KvResolveLock, { txnInfos: [lost, startVersion].map((txn) => kvrpcpb.TxnInfo.create({ txn })) })
  expect([await s.read("n"), await s.read("z")]).toEqual(["", "new"])
})

test("a store commits the primary key first, so that a late rollback of the client cannot succeed there", async () => {
  await using s = await stage()
  await lockBoth(s)
  await rollbacks.Cleanup(s, "z")
  expect(await s.read("a")).toBe("new")
})
