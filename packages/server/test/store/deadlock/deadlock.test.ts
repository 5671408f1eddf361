/** Deadlocks between transactions that wait on different stores, over real sockets. */
import { expect, test } from "bun:test"
import type { SchedulerClientService } from "@reefkv/core"
import { makeGrpcServer } from "@reefkv/rpc"
import { deadlock, type kvrpcpb, metapb } from "@reefkv/wire"
import { Deferred, Effect } from "effect"
import { TestClock } from "effect/testing"
import { connectByAddress } from "../../../src/store/deadlock/connectByAddress.ts"
import { makeDeadlockLink } from "../../../src/store/deadlock/DeadlockLink.ts"
import { deadlockBinding } from "../../../src/store/deadlock/deadlockService.ts"
import { makeAddressBook } from "../../../src/store/transport/AddressBook.ts"
import { bytes, run } from "../../support/store.ts"

/** Two stores with the service, a scheduler that names one of them as leader of the first region, and links to it. */
const makeCluster = Effect.gen(function* () {
  const clock = { ms: 0 }
  const cluster = { leaderStoreId: 1, clock }
  const ports = new Map<number, number>()
  for (const storeId of [1, 2]) {
    const router = {
      regionByKey: () => ({ role: cluster.leaderStoreId === storeId ? "leader" : "follower" }) as never
    }
    const server = yield* makeGrpcServer({
      bindings: [deadlockBinding({ router, monotonicMs: () => clock.ms })],
      graceMs: 0
    })
    ports.set(storeId, (yield* server.listen("127.0.0.1", 0)).port)
  }
  const scheduler: Pick<SchedulerClientService, "getRegion" | "getStore"> = {
    getRegion: () =>
      Effect.succeed({
        region: metapb.Region.create({ id: 1 }),
        leader: metapb.Peer.create({ id: 11, storeId: cluster.leaderStoreId })
      }),
    getStore: (id) => Effect.succeed(metapb.Store.create({ id, address: `127.0.0.1:${ports.get(id)}` }))
  }
  const makeLink = Effect.gen(function* () {
    return yield* makeDeadlockLink({ scheduler, connect: connectByAddress(yield* makeAddressBook(scheduler)) })
  })
  return { cluster, makeLink }
})

const wait = (txn: bigint, waitForTxn: bigint, key: string): deadlock.WaitForEntry =>
  deadlock.WaitForEntry.create({ txn, waitForTxn, key: bytes(key), keyHash: BigInt(key.length) })
const chainOf = ({ waitChain }: kvrpcpb.Deadlock) => waitChain.map(({ txn, waitForTxn }) => [txn, waitForTxn])

test("a circle over two stores ends the wait that closes it", () =>
  run(
    Effect.gen(function* () {
      const { makeLink } = yield* makeCluster
      const [one, other] = [yield* makeLink, yield* makeLink]
      const found = Deferred.makeUnsafe<kvrpcpb.Deadlock>()
      const report = (deadlock: kvrpcpb.Deadlock) => void Deferred.doneUnsafe(found, Effect.succeed(deadlock))
      one.report([wait(10n, 20n, "a")], report)
      other.report([wait(20n, 10n, "bb")], report)
      const deadlock = yield* Deferred.await(found)
      // Either report can arrive first.
      const [last] = chainOf(deadlock).slice(-1)
      expect(last).toEqual([deadlock.waitChain[0]?.waitForTxn ?? 0n, deadlock.lockTs])
      expect(deadlock.waitChain.length).toBe(2)
      expect(deadlock.deadlockKey).toEqual(bytes(deadlock.lockTs === 10n ? "a" : "bb"))
    })
  ))

test("waits are reported again to a new leader, and ended waits are forgotten", () =>
  run(
    Effect.gen(function* () {
      const { cluster, makeLink } = yield* makeCluster
      const [one, other] = [yield* makeLink, yield* makeLink]
      const unexpected = () => expect.unreachable("no deadlock")
      const end = one.report([wait(10n, 20n, "a")], unexpected)
      one.report([wait(1n, 2n, "x")], unexpected)
      end()
      cluster.leaderStoreId = 2
      const found = Deferred.makeUnsafe<kvrpcpb.Deadlock>()
      const report = (deadlock: kvrpcpb.Deadlock) => void Deferred.doneUnsafe(found, Effect.succeed(deadlock))
      // The old leader refuses this report. The link then finds the new one.
      one.report([wait(30n, 40n, "c")], report)
      other.report([wait(20n, 10n, "bb")], unexpected)
      other.report([wait(40n, 30n, "d")], report)
      const deadlock = yield* Deferred.await(found)
      expect(new Set(chainOf(deadlock).flat())).toEqual(new Set([30n, 40n]))
    })
  ))

test("the waits go to the new leader of the first region, although the stream to the old one stays open", () =>
  run(
    Effect.gen(function* () {
      let storeId = 1
      const reportedTo = []
      const link = yield* makeDeadlockLink({
        scheduler: { getRegion: () => Effect.sync(() => ({ leader: { storeId } })) },
        connect: (id) => Effect.succeed({ bidi: () => ({ write: () => reportedTo.push(id), cancel: () => {} }) })
      })
      link.report([wait(10n, 20n, "a")], () => {})
      yield* TestClock.adjust(5_000)
      storeId = 2
      yield* TestClock.adjust(1_500)
      expect(reportedTo).toEqual([1, 2])
    }).pipe(Effect.provide(TestClock.layer()))
  ))
