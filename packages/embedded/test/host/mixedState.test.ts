import { expect, test } from "bun:test"
import { kvRead } from "@reefkv/storage"
import { MixedState } from "../../src/host/MixedState.ts"

/** Returns the timestamp at which the store runs each read, or undefined if the read does not reach it. */
const readsAt = (mixed: MixedState, versions: ReadonlyArray<bigint>) =>
  versions.map((version) => {
    let served: bigint | undefined
    const run = (_command, request) => {
      served = request.version
    }
    mixed.wrap({ run }).run(kvRead, { version }, 0, () => {})
    return served
  })

test("no read sees the steps of an earlier replacement", () => {
  const mixed = new MixedState()
  mixed.begin(10n)
  mixed.end(20n)
  expect(readsAt(mixed, [9n, 15n, 25n])).toEqual([9n, 20n, 25n])
  mixed.begin(30n)
  expect(readsAt(mixed, [15n, 25n, 35n])).toEqual([undefined, 25n, undefined])
})

test("after a restart, no read sees the steps of the earlier process", () => {
  const mixed = new MixedState()
  mixed.resume(30n)
  mixed.end(40n)
  expect(readsAt(mixed, [15n, 35n, 45n])).toEqual([undefined, 40n, 45n])
})
