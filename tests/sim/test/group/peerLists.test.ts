/** A node with a wrong list of peers ends, and those with the right one do not. */
import { expect, test } from "bun:test"
import { seedOr } from "../../../../scripts/testSeed.ts"
import { Group } from "./Group.ts"

const abc = [..."abc"]
const opq = [..."opq"]
const makeGroup = (seed = seedOr(1)) => new Group(seed, { node: { seats: 3, replaceAfterMs: 30_000 } })
const found = (group: Group, names: ReadonlyArray<string>) => {
  for (const name of names) group.start(name, names)
  group.until(`${names} have a leader`, () => names.every((name) => group.at(name).member?.view.leader() !== undefined))
}
const textOf = (names: Iterable<string>) => Array.from(names, (name) => `${name}=${name}:2379`).join()
const errorOf = (group: Group, name: string) => {
  group.until(`${name} ends`, () => group.at(name).error !== undefined)
  return group.at(name).error
}
const clusterOf = (group: Group, name: string) => group.at(name).member?.clusterId()

const mistakes = {
  "a typo": "acx",
  "two typos": "cxy",
  "a typo in its own address": "abx",
  "a missing node": "ac",
  "itself missing": "ab",
  "an extra node": "abcx",
  "a node of another cluster in place of a peer": "aco",
  "a node of another cluster in its own place": "abo",
  "an extra node of another cluster": "abco",
  "only itself": "c"
}

test.each(Object.entries(mistakes))("only the founder with %s ends, in any order of starts", (_, list) => {
  for (const [at, order] of ["abc", "acb", "cab"].entries()) {
    const group = makeGroup(seedOr(0) + at)
    if (list.includes("o")) found(group, opq)
    for (const name of order) {
      group.start(name, name === "c" ? [...list] : abc)
      // A node that is listed alone, and hears of no other for two seconds, is a cluster.
      group.wait(list === "c" && order[0] === name ? 500 : 2_500)
    }
    expect(errorOf(group, "c")).toContain(`${textOf(list)} here, but ${textOf(abc)} at a:2379 and b:2379`)
    expect([clusterOf(group, "a"), clusterOf(group, "b")]).toEqual([0n, 0n])
    group.start("c", abc)
    group.until("a cluster", () => abc.every((name) => group.at(name).member?.view.members().length === 3))
    expect(group.at("c").member!.view.members()).toMatchObject(abc.map((name) => ({ name })))
  }
})

test("two nodes whose lists differ found nothing, and both log both lists", () => {
  const group = makeGroup()
  group.start("a", ["a", "b"])
  group.start("b", abc)
  group.wait(4_000)
  expect(group.log.toSorted()).toEqual([
    expect.stringContaining(`a waits: the initial members differ: ${textOf("ab")} here, but ${textOf(abc)} at b:2379`),
    expect.stringContaining(`b waits: the initial members differ: ${textOf(abc)} here, but ${textOf("ab")} at a:2379`)
  ])
  expect([clusterOf(group, "a"), clusterOf(group, "b")]).toEqual([0n, 0n])
})

test("a node that lists founders of another cluster ends, and neither its peers nor those founders do", () => {
  const group = makeGroup()
  group.start("a", abc)
  for (const name of "op") group.start(name, opq)
  group.start("c", [..."cop"])
  expect(errorOf(group, "c")).toContain(`${textOf("cop")} here, but ${textOf(opq)}`)
  group.wait(1_000)
  expect([..."aop"].map((name) => clusterOf(group, name))).toEqual([0n, 0n, 0n])
})

test("founders do not follow a peer into another cluster", () => {
  const group = makeGroup()
  found(group, opq)
  group.start("c", opq)
  group.wait(1_000)
  for (const name of "ab") group.start(name, abc)
  group.wait(4_000)
  expect([clusterOf(group, "a"), clusterOf(group, "b")]).toEqual([0n, 0n])
  expect(group.at("a").member!.waitsFor()).toContain(`${textOf(abc)} here, and ${textOf(opq)} at c:2379`)
})

test("a member with a wrong list logs it, and does not draw the node that it names into its cluster", () => {
  const group = makeGroup()
  found(group, opq)
  group.kill("o")
  group.start("o", [..."aop"])
  group.start("a", abc)
  group.wait(2_000)
  for (const name of "bc") group.start(name, abc)
  group.wait(9_000)
  expect(new Set([...abc, ...opq].map((name) => clusterOf(group, name))).size).toBe(2)
  expect(group.log).toContainEqual(
    `the list of peers may be wrong: a:2379 belongs to cluster ${clusterOf(group, "b")}. It has a:2379,o:2379,p:2379, and the schedulers are at o:2379,p:2379,q:2379`
  )
})

test("a wiped node ends if it lists another cluster's node, but not if such a node has the address of a member", () => {
  const group = makeGroup()
  const five = [..."abcde"]
  found(group, opq)
  found(group, five)
  group.wipe("a")
  group.start("a", [..."abo"])
  expect(errorOf(group, "a")).toContain(`${textOf("abo")} here, and ${textOf(five)} at b:2379`)
  group.wipe("c")
  group.start("c", opq)
  group.wait(1_000)
  group.start("a", five)
  group.wait(3_000)
  expect(group.at("a").error).toBeUndefined()
  expect(clusterOf(group, "a")).not.toBe(clusterOf(group, "o"))
})
