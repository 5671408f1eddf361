/** A client with a function for tokens, whose streams to several stores keep the old tokens with which they were opened. */
import { expect, spyOn, test } from "bun:test"
import { readFileSync } from "node:fs"
import { connect } from "@reefkv/client"
import { filesIn, makeCertificateSet, signToken } from "@reefkv/rpc"
import { toRegionBound } from "@reefkv/wire"
import { Effect, Exit, Scope } from "effect"
import { TokenTime } from "../../../server/src/access/TokenTime.ts"
import { startLocalCluster } from "../../src/local/localCluster.ts"
import { awaitCondition } from "../../src/testing/awaitCondition.ts"
import { makeWorkplace, quickStoreFlags } from "../../src/testing/TestCluster.ts"

const testTimeoutMs = 180_000
const patient = { timeoutMs: testTimeoutMs, connectTimeoutMs: testTimeoutMs }
const lifeMs = 3_600_000

test(
  "calls and watches go on over several renewals, and a function that makes bad tokens fails them",
  async () => {
    // The cluster runs in this process. Its time for tokens moves only when the test says so.
    let nowMs = Date.now()
    using _time = spyOn(TokenTime.prototype, "nowMs").mockImplementation(() => nowMs)
    await using workplace = makeWorkplace()
    const { directory } = workplace
    await makeCertificateSet(directory, { hosts: [], clients: [], days: 365 })
    const tls = filesIn(directory, "server")
    const keys = filesIn(directory, "token")
    const flags = {
      "security.ca-path": tls.ca,
      "security.cert-path": tls.cert,
      "security.key-path": tls.key,
      "security.token-key-path": keys.cert
    }
    const scope = Scope.makeUnsafe()
    await using _ = { [Symbol.asyncDispose]: () => Effect.runPromise(Scope.close(scope, Exit.void)) }
    const { schedulerAddress, startRest } = await startLocalCluster({
      stores: 3,
      engine: "memory",
      directory,
      port: 0,
      schedulerFlags: { ...flags, "schedule.schedulers": "balance-region" },
      storeFlags: { ...quickStoreFlags, ...flags },
      onStoreEvent: () => {},
      onSchedulerEvent: () => {}
    }).pipe(Scope.provide(scope), Effect.runPromise)
    await startRest.pipe(Scope.provide(scope), Effect.runPromise)
    let isBad = false
    const token = () => {
      const claims = { sub: "shop", exp: isBad ? 1 : (nowMs + lifeMs) / 1_000, rights: { write: ["shop/"] } }
      return signToken(readFileSync(keys.key, "utf8"), claims)
    }
    const expireTokens = () => {
      nowMs += lifeMs + 1_000
    }
    await using admin = await connect(schedulerAddress, { tls, ...patient })
    const pems = Object.fromEntries(Object.entries(tls).map(([name, path]) => [name, readFileSync(path, "utf8")]))
    const api = (path, init = {}) => fetch(`https://${schedulerAddress}/pd/api/v1/${path}`, { ...init, tls: pems })
    const regions = async () => (await (await api("regions")).json()).regions.toSorted((a, b) => a.id - b.id)
    /** Repeats the operator until it has had its effect. */
    const operate = (operator, isDone) =>
      awaitCondition(operator.name, async () => {
        if (isDone(await regions())) return true
        await api("operators", { method: "POST", body: JSON.stringify(operator) })
      })
    const lead = (id, storeId) =>
      operate({ name: "transfer-leader", region_id: id, to_store_id: storeId }, (all) =>
        all.some((one) => one.id === id && one.leader?.store_id === storeId)
      )
    const whole = await awaitCondition("three voters", async () =>
      (await regions()).find(({ peers }) => peers.filter(({ role }) => !role).length === 3)
    )
    const bound = Buffer.from(toRegionBound("DUAL", "txn", Buffer.from("shop/m"))).toString("hex")
    await operate(
      { name: "split-region", region_id: whole.id, policy: "usekey", keys: [bound] },
      (all) => all.length > 1
    )
    const [right, left] = (await regions()).map(({ id }) => id)
    const stores = whole.peers.map((peer) => peer.store_id)
    await lead(left, stores[0])
    await lead(right, stores[1])
    await using kv = await connect(schedulerAddress, { tls: { ca: tls.ca }, token, ...patient })
    const watch = kv.watch({ prefix: "shop/" })
    await watch.ready
    const changes = watch[Symbol.asyncIterator]()
    for (let round = 0; round < 3; round++) {
      // This opens a stream to each of the two stores.
      await Promise.all(["shop/a", "shop/z"].map((key) => kv.snapshot().get(key)))
      await lead(right, stores[round % 2])
      await lead(left, stores[1 - (round % 2)])
      expireTokens()
      await admin.transaction((txn) => {
        for (const key of ["shop/a", "shop/z"]) txn.put(key, `${round}`)
      })
      expect(await kv.transaction((txn) => txn.getString("shop/a"))).toBe(`${round}`)
      for (const key of ["shop/a", "shop/z"]) expect(Buffer.from((await changes.next()).value.key).toString()).toBe(key)
    }
    isBad = true
    expireTokens()
    await admin.transaction((txn) => txn.put("shop/a", "last"))
    const calls = [kv.get("shop/a"), kv.snapshot().timestamp(), changes.next()]
    const reasons = await Promise.all(calls.map((call) => call.then(String, (error) => error.reason)))
    expect(reasons).toEqual(["denied", "denied", "denied"])
  },
  testTimeoutMs
)
