/** `isAfterWrites`: a read that sees all writes which the leader received before it, also those without an answer yet. */
import { expect, test } from "bun:test"
import { epochOf } from "@reefkv/wire"
import { Effect } from "effect"
import type { RegionError } from "../../../src/raftstore/contract/RegionError.ts"
import type { ReadRequest } from "../../../src/raftstore/contract/Router.ts"
import { type OneStore, put, startOneStore } from "../support/oneStore.ts"
import { runTest } from "../support/run.ts"
import { bytes, text } from "../support/values.ts"

const headerOf = (store: OneStore) => {
  const region = store.region("k")
  return { regionId: region.id, epoch: epochOf(region), peer: undefined, term: 0, deadlineMs: 0 }
}
const read = (store: OneStore, isAfterWrites: boolean, seen: Array<string>): void => {
  const request: ReadRequest = { header: headerOf(store), keys: [bytes("k")], replicaRead: false, isAfterWrites }
  store.router.read(request, (result) => {
    seen.push(result._tag === "Readable" ? `${text(result.view.get("default", bytes("k")))}` : result._tag)
  })
}

test("a read with isAfterWrites waits for a pending write, but an ordinary lease read does not", () =>
  runTest(
    Effect.gen(function* () {
      const store = yield* startOneStore()
      expect(yield* store.write("k", "old")).toBe("Written")
      const seen: Array<string> = []
      store.router.write({ header: headerOf(store), commands: [put("k", "new")] }, () => {})
      read(store, true, seen)
      read(store, false, seen)
      yield* store.until("both are answered", () => seen.length === 2)
      expect(seen).toEqual(["old", "new"])
    })
  ))

test("a read with isAfterWrites waits for writes that were held during a leader transfer", () =>
  runTest(
    Effect.gen(function* () {
      const store = yield* startOneStore()
      expect(yield* store.write("k", "old")).toBe("Written")
      const request = { header: { ...headerOf(store), deadlineMs: store.nowMs() + 1_000 }, commands: [put("k", "new")] }
      const answers: Array<string> = []
      const answer = (result: { readonly _tag: "Written" } | RegionError): void => void answers.push(result._tag)
      // As when the transfer has just timed out.
      store.state.peers.get(store.region("k").id)!.held = [{ type: "write", request, answer }]
      const seen: Array<string> = []
      read(store, true, seen)
      yield* store.until("it is answered", () => seen.length === 1)
      expect([answers, seen]).toEqual([["Written"], ["new"]])
    })
  ))
