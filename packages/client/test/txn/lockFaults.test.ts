/** Requests about locks that get no answer. They change no data of the caller, so the call must not be `undetermined`. */
import { expect, test } from "bun:test"
import { kvrpcpb } from "@reefkv/wire"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { makeNetworkClient } from "../../src/clients/networkClient.ts"
import type { TxnClientService } from "../../src/clients/TxnClient.ts"
import type { KvError } from "../../src/contract/KvError.ts"
import { advancing, turn } from "../clock.ts"
import { bytes, type FakeCluster, makeFakeCluster } from "../FakeCluster.ts"

const locked = kvrpcpb.LockInfo.create({ key: bytes("a"), primaryLock: bytes("a"), lockVersion: 1n })
const error = kvrpcpb.KeyError.create({ locked })

/** The key is locked by a transaction that was rolled back. */
const replyTo: FakeCluster["replyTo"] = (request) => {
  switch (request.case) {
    case "get":
      return { case: "get", value: kvrpcpb.GetResponse.create({ error }) }
    case "prewrite":
      return { case: "prewrite", value: kvrpcpb.PrewriteResponse.create({ errors: [error] }) }
    case "checkTxnStatus":
      return { case: "checkTxnStatus", value: kvrpcpb.CheckTxnStatusResponse.create({}) }
    case "batchRollback":
      return { case: "batchRollback", value: kvrpcpb.BatchRollbackResponse.create({}) }
    case "pessimisticRollback":
      return { case: "pessimisticRollback", value: kvrpcpb.PessimisticRollbackResponse.create({}) }
    default:
      return undefined
  }
}

const calls = {
  "a read": (client) => client.snapshot().get("a"),
  "a commit": (client) => client.transaction((txn) => Effect.sync(() => txn.put("a", "1"))),
  getForUpdate: (client) => client.transaction((txn) => txn.getForUpdate("a"))
} satisfies Record<string, (client: TxnClientService) => Effect.Effect<unknown, KvError>>

test.each([
  ["a read", "checkTxnStatus"],
  ["a read", "resolveLock"],
  ["a commit", "checkTxnStatus"],
  ["getForUpdate", "pessimisticLock"]
] as const)("%s fails with deadline if %s gets no answer", (call, swallowed) =>
  Effect.gen(function* () {
    const cluster = yield* makeFakeCluster()
    cluster.replyTo = replyTo
    cluster.misbehave = (_, name) => (name === swallowed ? "swallow" : undefined)
    const { raw, txn } = yield* makeNetworkClient({ endpoints: cluster.pd?.address ?? "" })
    const failure = yield* advancing(Effect.flip<unknown, KvError, never>(calls[call](txn)))
    expect(failure.reason).toBe("deadline")
    expect(failure.message).toContain(swallowed)
    expect(failure.message).not.toContain("may have been applied")
    // Closing waits for the rollback, whose backoff needs the test clock.
    yield* advancing(Effect.repeat(turn, { until: () => raw.stats().openCalls === 0 }))
  }).pipe(Effect.scoped, Effect.provide(TestClock.layer()), Effect.runPromise)
)
