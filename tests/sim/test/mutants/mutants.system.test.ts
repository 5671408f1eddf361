/** All mutants can be planted, and a run finds one of them. */
import { describe, expect, test } from "bun:test"
import { sourceOf } from "../../src/mutants/declarations.ts"
import type { Patch } from "../../src/mutants/Mutant.ts"
import { mutants } from "../../src/mutants/mutants.ts"
import { changedBy } from "../../src/mutants/plant.ts"
import { runners } from "../../src/runners.ts"
import { run } from "./runSim.ts"

describe("every mutant can be planted", () => {
  for (const mutant of mutants) {
    test(mutant.name, () => {
      for (const [file, changed] of changedBy(mutant)) expect(changed).not.toBe(sourceOf(file))
      expect(runners.map(({ name }) => name)).toContain(mutant.workload)
    })
  }
  test("names are unique", () => {
    expect(new Set(mutants.map(({ name }) => name)).size).toBe(mutants.length)
    expect(mutants.length).toBeGreaterThanOrEqual(25)
  })
})

describe("the error of a mutant that does not fit the source", () => {
  const mutant = { name: "example", what: "", workload: "mix" }
  const from = "return basis !== undefined && nowMs < basis + leaseMs"
  const problemOf = (patch: Patch): string => {
    try {
      changedBy({ ...mutant, ...patch })
    } catch (error) {
      return String(error)
    }
    return "none"
  }

  test("white space, line breaks and comments of the source are ignored", () => {
    const [changed = ""] = changedBy({
      ...mutant,
      in: "Peer.hasLease",
      from: "return basis!==undefined\n&& nowMs<basis + leaseMs",
      to: "return true"
    }).values()
    expect(changed).toContain("return true")
    expect(changed).not.toContain(from)
  })
  test("for an unknown declaration, it names the ones that contain the text", () => {
    const problem = problemOf({ in: "Peer.holdsLease", from })
    expect(problem).toContain("mutant example: no top-level function, const or class member is named Peer.holdsLease")
    expect(problem).toContain("found in Peer.hasLease (core/src/raftstore/")
  })
  test("the text is missing in the declaration", () => {
    const problem = problemOf({ in: "Peer.hasLease", from: "return perhaps" })
    expect(problem).toContain("its text occurs 0 times instead of once in Peer.hasLease (core/src/raftstore/")
    expect(problem).toContain("no other declaration has it")
  })
  test("the text occurs more than once in the declaration", () => {
    expect(problemOf({ in: "Peer.hasLease", from: "return" })).toMatch(/its text occurs [2-9] times instead of once/)
  })
})

test("a run with a mutant fails and prints the command that repeats it", () => {
  const { out, exitCode } = run("--seed", "1", "--workload", "splits", "--mutant", "split-without-version")
  expect(out).toContain("means two things")
  expect(out).toContain("bun run sim --seed 1 --workload splits --mutant split-without-version")
  expect(exitCode).toBe(1)
}, 120_000)

test("an unknown mutant is rejected", () => {
  const { err, exitCode } = run("mutants", "unknown-name")
  expect(err).toContain("no mutant unknown-name")
  expect(exitCode).not.toBe(0)
})
