/** The seats of extra nodes. The stores are records that send heartbeats, and have no replicas. */
import { expect, test } from "bun:test"
import { metapb, pdpb } from "@reefkv/wire"
import { Effect } from "effect"
import { Group } from "./Group.ts"
import { bootstrap, get, put } from "./requests.ts"

const peers = [..."abc"]
const replaceAfterMs = 6_000

/** The peers a, b and c, and the extra nodes d and e. */
const scaledOut = (seats) => {
  const group = new Group(1, { node: { seats, replaceAfterMs } })
  for (const name of peers) group.start(name, peers)
  group.awaitMembers(peers)
  group.askLeader(bootstrap)
  group.askLeader(put("key", "value"))
  group.askLeader((scheduler) => scheduler.updateConfig({ storeDisconnectedMs: 3_000 }))
  const ids = new Map()
  const running = new Set([..."abcde"])
  for (const name of running) {
    if (!peers.includes(name)) group.start(name, peers)
    const tenure = peers.includes(name) ? metapb.Tenure.Permanent : metapb.Tenure.Sharing
    const id = group.askLeader((scheduler) => scheduler.allocId())
    const store = metapb.Store.create({ id, address: `${name}:${id}`, nodeAddress: `${name}:2379`, tenure })
    group.askLeader((scheduler) => scheduler.putStore(store))
    ids.set(name, id)
  }
  const beat = (scheduler) =>
    Effect.forEach(running, (name) => scheduler.storeHeartbeat(pdpb.StoreStats.create({ storeId: ids.get(name) })))
  /** Returns the members after that time, with the learners in brackets. */
  const after = (seconds) => {
    for (let second = 0; second < seconds; second++) {
      group.askLeader(beat)
      group.wait(1_000)
    }
    const members = group.awaitLeader().member.view.members()
    return members.map(({ isVoter, name }) => (isVoter ? name : `(${name})`)).join("")
  }
  const kill = (names) => {
    for (const name of names) {
      group.kill(name)
      running.delete(name)
    }
  }
  /** As a node does when its scheduler has learned of its removal. */
  const returnAsStandby = (name) => {
    group.wipe(name)
    group.start(name, peers)
    running.add(name)
  }
  return { after, group, kill, returnAsStandby }
}

test("extra nodes take one seat of three, and give it back", () => {
  const { after, group, kill, returnAsStandby } = scaledOut(3)
  expect(after(3)).toBe("abc")
  kill("a")
  expect(after(12)).toMatch(/^bc[de]$/)
  kill("b")
  expect(after(12)).toMatch(/^bc[de]$/)
  returnAsStandby("a")
  expect(after(6)).toMatch(/^ac[de]$/)
  returnAsStandby("b")
  expect(after(10)).toBe("abc")
  kill("de")
  expect(group.askLeader(get("key"))).toBe("value")
})

test("an extra node that leads gives its seat back too", () => {
  const { after, group, kill, returnAsStandby } = scaledOut(3)
  kill("a")
  const extra = group.at(after(12).at(-1)).member.view.self
  group.ask(group.awaitLeader(), (member) => member.transferLeader(extra.id))
  returnAsStandby("a")
  expect(after(12)).toBe("abc")
})

test("a group of five shrinks to its peers when both extra nodes are killed", () => {
  const { after, group, kill } = scaledOut(5)
  expect(after(5)).toBe("abcde")
  kill("de")
  expect(after(8)).toBe("abc")
  kill("a")
  expect(group.askLeader(get("key"))).toBe("value")
})
