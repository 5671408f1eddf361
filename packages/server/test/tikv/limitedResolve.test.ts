/** Requests that find their keys as they run, from a client that has the rights for only a part of the region. */
import { describe, expect, test } from "bun:test"
import { makeTokenKeys, readTokenKeys, signToken } from "@reefkv/rpc"
import { kvrpcpb, PERMISSION_DENIED, services } from "@reefkv/wire"
import { Effect } from "effect"
import { Clients } from "../../src/access/Clients.ts"
import { bytes, makeStore, openBatch, run, text } from "../support/store.ts"

const { methods } = services.Tikv
const { Mutation, Op } = kvrpcpb
const { privateKey, publicKey } = makeTokenKeys()
const header = (rights) => ({
  headers: { authorization: `Bearer ${signToken(privateKey, { sub: "shop", exp: 1_000, rights })}` }
})
const shop = header({ write: ["shop/"], read: ["bill/"] })
const admin = header({ admin: true })
/** What a transactional client has as the id of a region with rounded bounds. */
const roundedId = 1 + 2 ** 48

const open = Effect.fnUntraced(function* (apiVersion = "V1", regionId = 1) {
  const rules = { allowedNames: undefined, certificates: undefined, tokenKeys: readTokenKeys(publicKey) }
  const clients = new Clients(
    () => rules,
    () => 0
  )
  const store = yield* makeStore({ raw: { apiVersion }, clients })
  const requestOf = (name, fields) =>
    methods[name].request.create({ context: { ...store.context(), regionId }, ...fields })
  const call = (who, name, fields) => store.channel.unary(methods[name], requestOf(name, fields), who)
  return {
    ...store,
    requestOf,
    call,
    /** Transaction 10. The first key is its primary key. */
    prewrite: (keys, fields = {}) =>
      call(admin, "KvPrewrite", {
        mutations: keys.map((key) => Mutation.create({ key: bytes(key), value: bytes("new") })),
        primaryLock: bytes(keys[0]),
        startVersion: 10n,
        lockTtl: 3_000,
        ...fields
      }),
    commit: (key) => call(admin, "KvCommit", { keys: [bytes(key)], startVersion: 10n, commitVersion: 20n }),
    valueOf: (key) => Effect.map(call(admin, "KvGet", { key: bytes(key), version: 30n }), ({ value }) => text(value)),
    locked: Effect.map(call(admin, "KvScanLock", { maxVersion: 30n }), ({ locks }) => locks.map(({ key }) => text(key)))
  }
})
const storeTest = (name, body, ...options) =>
  test(name, () => run(Effect.flatMap(open(...options), Effect.fnUntraced(body))))

describe("ResolveLock without keys", () => {
  for (const [form, fields, ...options] of [
    ["one transaction", { startVersion: 10n, commitVersion: 20n }],
    ["a list of transactions", { txnInfos: [kvrpcpb.TxnInfo.create({ txn: 10n, status: 20n })] }],
    ["a rounded region", { startVersion: 10n, commitVersion: 20n }, "DUAL", roundedId]
  ]) {
    storeTest(
      `commits only the keys that the client may write, for ${form}`,
      function* (s) {
        yield* s.prewrite(["bill/1", "bill/2", "shop/a", "shop/b", "tax"])
        yield* s.commit("bill/1")
        expect(yield* s.call(shop, "KvResolveLock", fields)).toMatchObject({ error: undefined, regionError: undefined })
        expect([yield* s.locked, yield* s.valueOf("shop/b")]).toEqual([["bill/2", "tax"], "new"])
      },
      ...options
    )
  }

  storeTest("rolls back only those keys, in BatchCommands too", function* (s) {
    yield* s.prewrite(["shop/a", "bill/1", "shop/b"])
    const batch = yield* openBatch(s.channel, shop)
    batch.send([[1, { case: "resolveLock", value: s.requestOf("KvResolveLock", { startVersion: 10n }) }]])
    expect((yield* batch.take(1)).get(1).value.error).toBeUndefined()
    expect(yield* s.locked).toEqual(["bill/1"])
  })

  for (const [mode, fields] of [
    ["two phases", {}],
    ["async commit", { useAsyncCommit: true, secondaries: ["bill/2", "shop/a"].map(bytes) }]
  ]) {
    storeTest(`neither ends nor tears a running transaction with a foreign primary key: ${mode}`, function* (s) {
      yield* s.prewrite(["bill/1", "bill/2", "shop/a"], fields)
      const rollBack = s.call(shop, "KvResolveLock", { startVersion: 10n })
      expect((yield* rollBack).regionError?.staleCommand).toBeDefined()
      expect(yield* s.locked).toEqual(["bill/1", "bill/2", "shop/a"])
      expect((yield* s.commit("bill/1")).error).toBeUndefined()
      yield* rollBack
      expect([yield* s.locked, yield* s.valueOf("shop/a")]).toEqual([["bill/2"], "new"])
    })
  }

  storeTest("follows the rollback of a foreign primary key", function* (s) {
    yield* s.prewrite(["bill/1", "bill/2", "shop/a"])
    yield* s.call(admin, "KvBatchRollback", { keys: [bytes("bill/1")], startVersion: 10n })
    expect((yield* s.call(shop, "KvResolveLock", { startVersion: 10n })).regionError).toBeUndefined()
    expect([yield* s.locked, yield* s.valueOf("shop/a")]).toEqual([["bill/2"], ""])
  })

  storeTest("commits a counter's expiry entry, also in a region that has none of the client's ranges", function* (s) {
    const [own, foreign] = ["visits", "votes"].map((name) => `\x02\x00\x15\x04\x02${name}\x00`)
    yield* s.prewrite(["tax", own, foreign])
    yield* s.commit("tax")
    const { regions } = yield* s.call(admin, "SplitRegion", { splitKeys: [bytes("\x02\x00\x15")] })
    const context = s.context(regions[1].id)
    yield* s.call(header({ "write-counters": ["visits"] }), "KvResolveLock", {
      context,
      startVersion: 10n,
      commitVersion: 20n
    })
    const { locks } = yield* s.call(admin, "KvScanLock", { context, startKey: bytes(own), maxVersion: 30n })
    expect(locks.map(({ key }) => text(key))).toEqual([foreign])
  })

  storeTest("succeeds for a second client, and the store ends the foreign locks", function* (s) {
    yield* s.prewrite(["bill/1", "bill/2", "shop/a"])
    yield* s.commit("bill/1")
    const resolve = s.call(shop, "KvResolveLock", { startVersion: 10n, commitVersion: 20n })
    for (const left of [["bill/2"], []]) {
      expect(yield* resolve).toMatchObject({ error: undefined, regionError: undefined })
      expect(yield* s.locked).toEqual(left)
    }
    expect(yield* s.valueOf("bill/2")).toBe("new")
  })

  for (const commitVersion of [0n, 25n, 40n]) {
    for (const isCommitted of [true, false]) {
      const end = isCommitted ? "commit" : "rollback"
      storeTest(
        `a foreign key follows the ${end} of its primary key, not the client's ${commitVersion}`,
        function* (s) {
          yield* s.prewrite(["bill/1", "bill/2"], { lockTtl: 2 ** 50 })
          const resolve = s.call(shop, "KvResolveLock", { startVersion: 10n, commitVersion })
          expect([(yield* resolve).error, yield* s.locked]).toEqual([undefined, ["bill/1", "bill/2"]])
          if (isCommitted) yield* s.commit("bill/1")
          else yield* s.call(admin, "KvBatchRollback", { keys: [bytes("bill/1")], startVersion: 10n })
          yield* resolve
          expect([yield* s.locked, yield* s.valueOf("bill/2")]).toEqual([[], isCommitted ? "new" : ""])
        }
      )
    }
  }

  storeTest("is refused for a client that may only read", function* (s) {
    const { message } = yield* Effect.flip(s.call(header({ read: ["shop/"] }), "KvResolveLock", { startVersion: 10n }))
    expect(message).toStartWith(PERMISSION_DENIED)
  })
})

storeTest("PessimisticRollback without keys unlocks only the keys that the client may write", function* (s) {
  const mutations = ["bill/1", "shop/a"].map((key) => Mutation.create({ op: Op.PessimisticLock, key: bytes(key) }))
  const txn = { startVersion: 10n, forUpdateTs: 10n }
  yield* s.call(admin, "KvPessimisticLock", { ...txn, mutations, primaryLock: bytes("bill/1") })
  yield* s.call(shop, "KVPessimisticRollback", txn)
  expect(yield* s.locked).toEqual(["bill/1"])
})

storeTest(
  "a scan of a rounded region hides the expiry entries of other clients",
  function* (s) {
    const entry = "\x02\x00\x15\x02other"
    yield* s.prewrite([entry])
    yield* s.commit(entry)
    const scan = { startKey: bytes(entry.slice(0, 4)), endKey: bytes(`${entry}~`), limit: 9, version: 30n }
    expect((yield* s.call(admin, "KvScan", scan)).pairs).toHaveLength(1)
    expect((yield* s.call(shop, "KvScan", scan)).pairs).toEqual([])
  },
  "DUAL",
  roundedId
)
