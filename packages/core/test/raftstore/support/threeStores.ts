/**
 * Three stores with a replica of one region each, for tests that need two events in an exact order. Messages arrive at
 * once, unless the test holds them back. Random faults are the simulator's job.
 */
import { metapb, type raft_serverpb } from "@reefkv/wire"
import { Effect } from "effect"
import { TransportError, type TransportService } from "../../../src/raftstore/contract/Transport.ts"
import { localSchedulerWith, type OneStore, type OneStoreOptions, startOneStore } from "./oneStore.ts"

type Message = raft_serverpb.RaftMessage

export const startThreeStores = Effect.fnUntraced(function* (options: OneStoreOptions = {}) {
  // Without balancers, the leaders stay where the test puts them.
  const cluster = yield* localSchedulerWith({ config: { schedulers: [] } })
  const stores: Array<OneStore> = []
  const routerOf = (id: number | undefined) => stores.find(({ storeId }) => storeId === id)?.router
  const deliver = (message: Message) => routerOf(message.toPeer?.storeId)?.onRaftMessages([message])
  let isHeld = (_: Message) => false
  const held: Array<Message> = []
  const transport: TransportService = {
    send: (_to, messages) => {
      for (const message of messages) isHeld(message) ? held.push(message) : deliver(message)
    },
    sendSnapshot: (to, head, chunks) =>
      routerOf(to)!
        .onSnapshot(head, chunks)
        .pipe(Effect.mapError(({ reason }) => new TransportError({ reason: "rejected", message: reason })))
  }
  for (const seed of [1, 2, 3])
    stores.push(yield* startOneStore({ ...options, cluster, transport, seed, address: `store-${seed}` }))
  const [a, b, c] = stores as [OneStore, OneStore, OneStore]
  const hasThreeVoters = ({ router }: OneStore) =>
    router.regions()[0]?.region.peers.filter(({ role }) => role === metapb.PeerRole.Voter).length === 3
  yield* a.until("the scheduler has placed three voters", () => stores.every(hasThreeVoters), 30_000)
  return {
    /** Leads the region. */
    a,
    b,
    c,
    held,
    hold: (which: (message: Message) => boolean) => {
      isHeld = which
    },
    /** Delivers the held messages, and holds no more. */
    release: () => {
      isHeld = () => false
      for (const message of held.splice(0)) deliver(message)
    }
  }
})

export const peerOn = (store: OneStore, key = "k") => store.state.peers.get(store.region(key).id)!

/** Runs `run` in a pass of the store's loop. */
export const inLoop = (store: OneStore, run: () => void) => {
  let hasRun = false
  store.state.mailbox.put({
    type: "result",
    run: () => {
      run()
      hasRun = true
    }
  })
  return store.until("the loop has taken the task", () => hasRun)
}
