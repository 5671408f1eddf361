/** Members that keep their directories and get new addresses, and copies of directories. */
import { expect, test } from "bun:test"
import { seedOr } from "../../../../scripts/testSeed.ts"
import { Group } from "./Group.ts"
import { get, put } from "./requests.ts"

const abc = ["a", "b", "c"]
/** As a node is: named after its address. */
const seatAt = (host: string) => ({ name: `${host}:2379`, address: `${host}:2379` })
const start = (group: Group, name: string, host: string, peers: ReadonlyArray<string>) =>
  group.start(name, peers.map(seatAt), seatAt(host))
const viewOf = (group: Group, name: string) => group.at(name).member!.view
const idOf = (group: Group, name: string) => viewOf(group, name).self.id
const errorOf = (group: Group, name: string) => {
  group.until(`${name} ends`, () => group.at(name).error !== undefined)
  return group.at(name).error
}
/** Each of the machines has each at its present address, as a voter that answers, and so has its roster. */
const awaitFollowed = (group: Group, names = abc) => {
  const isFollowed = (at: string, name: string) => {
    const [view, { address }, id] = [viewOf(group, at), group.at(name), idOf(group, name)]
    const isIt = (one) => one.id === id && one.address === address && one.name === address
    return view.members().some((one) => isIt(one) && one.isVoter && one.isHealthy) && view.roster.members.some(isIt)
  }
  group.until("all have the new addresses", () =>
    names.every(
      (at) =>
        group.at(at).member !== undefined &&
        names.every((name) => group.at(name).member !== undefined && isFollowed(at, name))
    )
  )
}
const founded = () => {
  const group = new Group(seedOr(1), { node: { seats: 3, replaceAfterMs: 30_000 }, replica: { logGcCountLimit: 20 } })
  for (const name of abc) start(group, name, name, abc)
  group.askLeader(put("key", "value"))
  awaitFollowed(group)
  return group
}
/** Of a machine that is down. */
const copyDisk = (group: Group, from: string, to: string) => {
  group.at(to).disk = group.at(from).disk.fork()
}

test.each([
  ["one node", ["a", "b", "z"]],
  ["a majority", ["a", "y", "z"]],
  ["all nodes", ["x", "y", "z"]],
  ["two nodes, which swap them", ["b", "a", "c"]],
  ["all nodes, each to that of the next", ["b", "c", "a"]]
])("the votes, data and priorities stay after new addresses for %s", (_, hosts) => {
  const group = founded()
  const ids = abc.map((name) => idOf(group, name))
  group.ask(group.awaitLeader(), (leader) => leader.setLeaderPriority(ids[1], 7))
  const moved = abc.filter((name, i) => name !== hosts[i])
  for (const name of moved) group.kill(name)
  for (const name of moved) start(group, name, hosts[abc.indexOf(name)], hosts)
  awaitFollowed(group)
  expect(abc.map((name) => idOf(group, name))).toEqual(ids)
  const members = viewOf(group, "c").members()
  expect(ids.map((id) => members.find((one) => one.id === id)?.leaderPriority)).toEqual([0, 7, 0])
  group.kill("a")
  expect(group.askLeader(get("key"))).toBe("value")
})

test("a minority logs what it waits for, whether it has moved or the others have", () => {
  const group = founded()
  for (const name of abc) group.kill(name)
  start(group, "a", "x", ["x", "y", "z"])
  group.wait(4_000)
  expect(group.log.at(-1)).toMatch(/moves from a:2379 to x:2379.* majority of the 3 .*no answer from .*y:2379/)
  group.kill("a")
  start(group, "a", "a", abc)
  group.wait(4_000)
  expect(group.log.at(-1)).toContain("a majority of the 3 schedulers must run; no answer from b:2379,c:2379")
  start(group, "b", "y", ["a"])
  expect(group.askLeader(get("key"))).toBe("value")
})

test("a member that was down during two moves brings no old address back, and follows by a snapshot", () => {
  const group = founded()
  group.kill("c")
  for (const host of ["x", "w"]) {
    group.kill("a")
    start(group, "a", host, [host, "b", "c"])
    awaitFollowed(group, ["a", "b"])
  }
  for (let i = 0; i < 50; i++) group.askLeader(put("other", `${i}`))
  group.wait(12_000)
  group.kill("a")
  group.kill("b")
  for (const name of ["c", "b"]) start(group, name, name, abc)
  group.awaitLeader()
  group.wait(1_000)
  expect(group.snapshots).toBeGreaterThan(0)
  for (const name of ["b", "c"]) expect(viewOf(group, name).members().at(-1)?.address).toBe("w:2379")
  start(group, "a", "w", abc)
  awaitFollowed(group)
})

test("a member remembers a move that the roster has not got", () => {
  const group = founded()
  const id = idOf(group, "a")
  for (const name of abc) group.kill(name)
  start(group, "b", "b", abc)
  start(group, "a", "x", abc)
  group.until("b has heard of the move", () => group.at("b").member?.view.member(id)?.address === "x:2379")
  group.kill("a")
  group.wait(1_000)
  group.kill("b")
  start(group, "b", "b", abc)
  group.wait(100)
  expect(viewOf(group, "b").roster.members.find((one) => one.id === id)?.address).toBe("a:2379")
  expect(viewOf(group, "b").member(id)?.address).toBe("x:2379")
})

test("a node at the address of one that is down has the name, and the other one is told apart by its id", () => {
  const group = founded()
  const [a, b] = [idOf(group, "a"), idOf(group, "b")]
  group.kill("a")
  group.kill("b")
  start(group, "a", "b", abc)
  awaitFollowed(group, ["a", "c"])
  expect(viewOf(group, "c").members().slice(0, 2)).toMatchObject([
    { id: a, name: "b:2379", isHealthy: true },
    { id: b, name: `b:2379-${b}`, isHealthy: false }
  ])
})

test("a copy of a running member is refused, also if it is cut off at first or cannot reach that member", () => {
  const group = founded()
  group.kill("a")
  copyDisk(group, "a", "copy")
  start(group, "a", "a", abc)
  group.at("copy").isCut = true
  start(group, "copy", "x", ["x", "b", "c"])
  group.wait(5_000)
  group.at("copy").isCut = false
  expect(errorOf(group, "copy")).toContain("the member is running at a:2379")

  const member = group.at("a").member!
  const { hello } = member
  member.hello = (request) => ({ ...hello(request), ...(request.sender === undefined && { clusterId: 0n }) })
  start(group, "copy", "x", ["x", "b", "c"])
  expect(errorOf(group, "copy")).toContain("the member is running at a:2379")
  awaitFollowed(group)
})

test("the directory that was left behind by a move is refused, at its old address and at a third one", () => {
  const group = founded()
  group.kill("a")
  copyDisk(group, "a", "old")
  start(group, "a", "x", abc)
  awaitFollowed(group)
  group.kill("a")
  for (const host of ["a", "w"]) {
    start(group, "old", host, abc)
    expect(errorOf(group, "old")).toContain("has moved to x:2379, so this is an older copy")
  }
  start(group, "a", "x", abc)
  awaitFollowed(group)
})

test("of two copies that move at the same moment, one goes on", () => {
  const group = founded()
  group.kill("a")
  copyDisk(group, "a", "copy")
  group.wait(4_000)
  start(group, "a", "x", abc)
  start(group, "copy", "y", abc)
  group.wait(3_000)
  const running = ["a", "copy"].filter((name) => group.at(name).error === undefined)
  expect(running).toHaveLength(1)
  awaitFollowed(group, [...running, "b", "c"])
})

test("a member neither moves nor joins beside a member of 0.3, which cannot follow a move", () => {
  const group = founded()
  const member = group.at("b").member!
  const { hello } = member
  member.hello = (request) => ({ ...hello(request), followsMoves: false })
  const refusal = "the scheduler at b:2379 runs a release of ReefKV before 0.14"
  start(group, "d", "d", ["b"])
  expect(String(errorOf(group, "d"))).toContain(refusal)
  group.kill("a")
  start(group, "a", "x", abc)
  expect(String(errorOf(group, "a"))).toContain(refusal)
  member.hello = hello
  start(group, "a", "x", abc)
  awaitFollowed(group)
})

test("a standby moves, follows the members, and still knows them after a restart", () => {
  const group = founded()
  const leaderAt = () => group.at("d").member?.view.leader()?.address
  start(group, "d", "d", ["a"])
  group.until("d is a standby", () => leaderAt() !== undefined)
  const hosts = ["x", "y", "z"]
  for (const name of [...abc, "d"]) group.kill(name)
  for (const [i, name] of abc.entries()) start(group, name, hosts[i], hosts)
  awaitFollowed(group)
  for (const [host, peers] of [
    ["v", ["x"]],
    ["w", ["gone"]],
    ["w", ["gone"]]
  ] as const) {
    start(group, "d", host, peers)
    group.until("d follows the leader", () => leaderAt() === group.leader()?.address)
    group.kill("d")
  }
})

test("the last member of a group can move, and give the others up", () => {
  const group = founded()
  for (const name of abc) group.kill(name)
  start(group, "a", "x", ["x"])
  group.wait(1_000)
  group.ask(group.at("a"), (member) => member.keepAlone)
  expect(group.askLeader(get("key"))).toBe("value")
})
