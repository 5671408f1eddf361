/** A delayed write keeps its timestamps, and a `get` of an embedded database takes none. */
import { expect, test } from "bun:test"
import { makeKv } from "@reefkv/client"
import { collection, unchecked } from "../../packages/reefkv/src/index.ts"
import { virtualStore } from "./virtualStore.ts"
import { openStore } from "./writerWorld.ts"

test("a watch reports a write that began before it, if a later get has not seen the write", async () => {
  await using world = await virtualStore()
  const store = await world.run(openStore())
  const kv = makeKv(store, async () => {})
  const notes = world
    .process({ leaseMs: 60_000, newest: store.txn.newest }, kv)
    .in(collection("notes", { key: [String], value: unchecked() }))
  await notes.put(["a"], "old")
  expect(await notes.get(["a"])).toBe("old")
  const admitWrites = store.embedded.gate.guard()
  const delayed = notes.put(["a"], "delayed")
  await world.clock.pause(1)
  const watch = notes.watch()
  expect(await notes.get(["a"])).toBe("old")
  admitWrites()
  await delayed
  await notes.put(["b"], "later")
  const changes = watch[Symbol.asyncIterator]()
  expect((await changes.next()).value).toMatchObject({ key: ["a"], value: "delayed" })
  await changes.return()
})
