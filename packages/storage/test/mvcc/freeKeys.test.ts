/** A large prewrite checks its inserts together, and gives the answers that single checks give. */

import { expect, spyOn, test } from "bun:test"
import { decode, encode, kvrpcpb, WireError } from "@reefkv/wire"
import { seedOr } from "../../../../scripts/testSeed.ts"
import { checkedTogetherMin } from "../../src/mvcc/freeKeys.ts"
import { MvccReader } from "../../src/mvcc/MvccReader.ts"
import { kvPrewrite } from "../../src/txn/prewrite.ts"
import { makeTxnWorld, type TxnWorld } from "../support/txns.ts"
import { bytes } from "../support/world.ts"

const { Assertion, AssertionLevel, Mutation, Op, PrewriteRequest } = kvrpcpb

const insertOf = (key: string, part: Partial<kvrpcpb.Mutation> = {}) =>
  Mutation.create({ op: Op.Insert, key: bytes(key), value: bytes("new"), ...part })
const others = Array.from({ length: checkedTogetherMin }, (_, i) => insertOf(`other ${i}`))

const commit = async (w: TxnWorld, commitTs: number, value: string | undefined) => {
  await w.prewrite(commitTs - 1, { k: value })
  await w.commit(commitTs - 1, commitTs, ["k"])
}

/** What happens to `k` before a transaction from timestamp 50 inserts it, and the kind of that one's error. */
const histories: ReadonlyArray<readonly [string, (w: TxnWorld) => Promise<unknown>, keyof kvrpcpb.KeyError | "none"]> =
  [
    ["nothing", async () => {}, "none"],
    ["a put", (w) => commit(w, 10, "old"), "alreadyExist"],
    ["a put and a delete", (w) => commit(w, 10, "old").then(() => commit(w, 20, undefined)), "none"],
    ["a put and a rollback", (w) => commit(w, 10, "old").then(() => w.rollback(20, ["k"])), "alreadyExist"],
    ["a later delete", (w) => commit(w, 60, undefined), "conflict"],
    ["its own rollback", (w) => w.rollback(50, ["k"]), "conflict"],
    ["a delete at its start", (w) => commit(w, 50, undefined), "none"],
    ["a lock", (w) => w.prewrite(40, { k: "held" }), "locked"]
  ]

test.each(histories)("an insert after %s gets the same answer alone and among many", async (_, prepare, kind) => {
  const answers: Array<ReadonlyArray<kvrpcpb.KeyError>> = []
  for (const before of [[], others]) {
    const w = await makeTxnWorld()
    await prepare(w)
    answers.push((await w.prewrite(50, { k: "" }, { mutations: [...before, insertOf("k")] })).errors)
    await w.close()
  }
  expect(answers[1]).toEqual(answers[0]!)
  expect(answers[0]?.map((error) => kind !== "none" && error[kind] !== undefined)).toEqual(
    kind === "none" ? [] : [true]
  )
})

test("new keys need no search of their own, but an assertion is still checked", async () => {
  const w = await makeTxnWorld()
  using searches = spyOn(MvccReader.prototype, "newest")
  expect((await w.prewrite(50, { k: "" }, { mutations: others })).errors).toEqual([])
  expect(searches).toHaveBeenCalledTimes(0)
  await commit(w, 20, undefined)
  const mutations = [...others, insertOf("k", { assertion: Assertion.Exist })]
  const { errors } = await w.prewrite(50, { k: "" }, { mutations, assertionLevel: AssertionLevel.Fast })
  expect(errors[0]?.assertionFailed).toMatchObject({ key: bytes("k"), existingCommitTs: 20n })
  await w.close()
})

test("a prewrite with changed or missing bytes is refused by the decoder or answered by the store", async () => {
  const w = await makeTxnWorld()
  let seed = seedOr(1)
  const below = (bound: number) => {
    seed = (Math.imul(seed, 1_103_515_245) + 12_345) >>> 0
    return (seed >>> 8) % bound
  }
  const outcomes = { malformed: 0, refused: 0, written: 0 }
  for (let round = 0; round < 300; round++) {
    const mutations = others.map((_, i) => insertOf(`${round} ${i}`, { op: [Op.Insert, Op.Put, Op.Del][i % 3]! }))
    const whole = encode(PrewriteRequest, PrewriteRequest.create({ mutations }))
    const changed = below(4) === 0 ? whole.slice(0, below(whole.length)) : whole
    for (let left = 1 + below(2); left > 0 && changed.length > 0; left--) changed[below(changed.length)] = below(256)
    let request: kvrpcpb.PrewriteRequest
    try {
      request = decode(PrewriteRequest, changed)
    } catch (error) {
      expect(error).toBeInstanceOf(WireError)
      outcomes.malformed++
      continue
    }
    const known = { context: w.context(), primaryLock: bytes("p"), startVersion: BigInt(100 + 10 * round) }
    const { errors } = await w.call(kvPrewrite, { ...request, ...known, tryOnePc: round % 2 === 0 })
    outcomes[errors.length > 0 ? "refused" : "written"]++
  }
  expect(Math.min(...Object.values(outcomes))).toBeGreaterThan(0)
  expect(w.storage.stats().latchedKeys).toBe(0)
  await w.close()
})
