/** Commands that do something to a store or to the scheduler: mostly harm. */
import { contentOf, type SimStore } from "@reefkv/sim"
import type { Lab } from "../Lab.ts"
import { act, acted } from "./act.ts"
import { type Command, refuse, storeOf } from "./Command.ts"

const toStore = (name: string, what: string, run: (lab: Lab, store: SimStore) => void): Command => ({
  name,
  usage: `${name} STORE`,
  what,
  run: (lab, [word]) => {
    const store = storeOf(lab, word)
    run(lab, store)
  }
})

export const storeCommands: ReadonlyArray<Command> = [
  toStore("kill", "ends the store's process at once, as kill -9 and a power loss do", (_lab, store) => {
    if (!store.host.isUp) refuse(`store ${store.storeId} is down`)
    store.kill(true)
  }),
  toStore("start", "restarts the store with the data on its disk", (lab, store) => lab.startStore(store)),
  toStore("cut", "cuts the store off from the other stores and the scheduler; clients still reach it", (lab, store) =>
    lab.setCut(store, true)
  ),
  toStore("join", "reconnects a store that was cut off", (lab, store) => lab.setCut(store, false)),
  toStore("slow", "slows down the store's network and disk", (lab, store) => lab.setSlow(store, true)),
  toStore("fast", "restores the normal speed of the store's network and disk", (lab, store) =>
    lab.setSlow(store, false)
  ),
  toStore("freeze", "suspends the store's process, as a long pause of the machine does", (_lab, { host }) =>
    host.pause()
  ),
  toStore("thaw", "resumes a frozen store", (_lab, { host }) => host.resume()),
  toStore("rot", "silently corrupts a byte on the store's disk", (lab, store) => {
    const { running } = store
    if (running === undefined) return refuse(`store ${store.storeId} is down`)
    const rng = lab.cluster.world.rng(`rot ${lab.nowMs}`)
    const keys = contentOf(running).keys.get("write") ?? []
    if (keys.length === 0) refuse(`store ${store.storeId} has no data yet`)
    if (!store.disk.rotValue("write", rng.pick(keys))) refuse("this value is already corrupted")
  }),
  {
    name: "add",
    usage: "add",
    what: "starts a new, empty store, which joins the cluster",
    run: (lab) => {
      const next =
        lab.cluster.stores.find(({ wanted }) => !wanted) ??
        refuse(`the cluster can have at most ${lab.cluster.stores.length} stores`)
      lab.startStore(next)
    }
  },
  {
    name: "scheduler",
    usage: "scheduler off | on",
    what: "ends the scheduler's process, or starts it again",
    run: ({ cluster: { scheduler } }, [word]) => {
      if (word === "off") scheduler.kill(true)
      else if (word === "on") scheduler.start()
      else refuse("expected `off` or `on`")
    }
  },
  {
    ...toStore("drain", "moves the store's replicas to other stores, then removes the store", (lab, store) => {
      act(lab, { action: "drainStore", storeId: store.storeId })
      // This only allows the store to end once it is removed. It stays set, because a later `keep` can come too late.
      store.leaving = true
    }),
    until: acted
  },
  {
    ...toStore("keep", "stops draining the store", (lab, { storeId }) => act(lab, { action: "keepStore", storeId })),
    until: acted
  }
]
