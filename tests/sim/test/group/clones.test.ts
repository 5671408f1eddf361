/** Directories that are cloned, and started at other addresses while their originals are down. */
import { expect, test } from "bun:test"
import { Group } from "./Group.ts"
import { get, put } from "./requests.ts"

const production = ["a", "b", "c"]
const staging = ["x", "y", "z"]
const node = { seats: 3, replaceAfterMs: 30_000, storeId: 7 }
const seatAt = (host: string) => ({ name: `${host}:2379`, address: `${host}:2379` })
const start = (group: Group, host: string, peers: ReadonlyArray<string>) =>
  group.start(host, peers.map(seatAt), seatAt(host))

const founded = () => {
  const group = new Group(1, { node })
  for (const host of production) start(group, host, production)
  group.askLeader(put("key", "value"))
  group.wait(1_000)
  return group
}
const killAndClone = (group: Group, from: string, to: string) => {
  group.kill(from)
  group.at(to).disk = group.at(from).disk.fork()
}
const expectReturnOf = (group: Group, originals: ReadonlyArray<string>) => {
  for (const host of originals) start(group, host, production)
  group.wait(2_000)
  expect(group.askLeader(get("key"))).toBe("value")
  const voters = production.map((host) => ({ ...seatAt(host), isHealthy: true }))
  for (const host of production) expect(group.at(host).member?.view.voters()).toMatchObject(voters)
}

test.each([[["a"]], [["a", "b"]]])("clones of %p with peers of their own take no seat", (originals) => {
  const group = founded()
  for (const [i, host] of originals.entries()) {
    killAndClone(group, host, staging[i])
    start(group, staging[i], staging)
  }
  group.wait(6_000)
  expect(group.at("x").member?.isMoving()).toBe(true)
  expect(() => group.ask(group.at("x"), (member) => member.keepAlone)).toThrow("is not in the list of peers")
  expectReturnOf(group, originals)
})

test.each(production)("an older copy of %s takes no seat, even with the peers of its original", (host) => {
  const group = founded()
  killAndClone(group, host, "x")
  start(group, host, production)
  group.wait(2_000)
  const { id } = group.at(host).member!.view.self
  // The next leader has no progress of this member.
  if (group.awaitLeader().name !== host) group.ask(group.awaitLeader(), (leader) => leader.transferLeader(id))
  group.askLeader(put("later", "value"))
  group.wait(1_000)
  group.kill(host)
  start(group, "x", production)
  group.wait(6_000)
  expect(group.at("x").error).toMatch(/has acknowledged entry \d+, .* so this is an older copy/)
  expectReturnOf(group, [host])
})

test("the clone of a standby finds its original's cluster only through its peers", () => {
  const group = founded()
  const leaderOf = (host: string) => group.at(host).member?.view.leader()
  start(group, "d", production)
  group.until("d is a standby", () => leaderOf("d") !== undefined)
  killAndClone(group, "d", "w")
  killAndClone(group, "a", "x")
  for (const host of ["w", "x"]) start(group, host, staging)
  group.wait(6_000)
  expect(group.at("w").member?.view.members()).toEqual([])
  expect(group.at("w").member?.isMoving()).toBe(true)
  group.kill("x")
  start(group, "x", ["x", "b", "c"])
  group.until("w follows the leader", () => leaderOf("w") !== undefined)
  expect(group.at("w").member?.isMoving()).toBe(false)
})

test("a member moves if its peers name only a member that is down", () => {
  const group = founded()
  killAndClone(group, "a", "x")
  group.kill("b")
  start(group, "x", ["x", "b"])
  group.wait(6_000)
  expect(group.at("x").member?.isMoving()).toBe(false)
  expect(group.askLeader(get("key"))).toBe("value")
})
