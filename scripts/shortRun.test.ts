import { expect, test } from "bun:test"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { filesOfPart, selectsNothing, slowFiles } from "./shortRun.ts"
import { filesOf, root, testFiles } from "./tiers.ts"

const quick = filesOf("quick")
const short = filesOfPart("short", quick)

test("each file runs in exactly one command of CI, or in the hunt", () => {
  const filesOfCommand = {
    test: short,
    "test --slow": filesOfPart("slow", quick),
    "test:system --conformance": filesOf("system")
  }
  const [, words] = /^for tier in (.*); do$/m.exec(readFileSync(join(root, ".ci/run"), "utf8"))
  const inCi = words.match(/"[^"]+"|\S+/g).flatMap((command) => filesOfCommand[command.replaceAll('"', "")])
  expect([...inCi, ...filesOf("hunt")].sort()).toEqual(testFiles())
  expect(filesOfPart("all", quick)).toEqual(quick)
})

test("slowTests.txt is sorted, and names only quick tests that exist", () => {
  expect(slowFiles).toEqual(filesOfPart("slow", quick))
})

test("a new file is in the short run", () => {
  const files = ["packages/core/test/new.test.ts"]
  expect([filesOfPart("short", files), filesOfPart("slow", files)]).toEqual([files, []])
})

test("the short run covers every package, and the core", () => {
  const packagesOf = (files) => new Set(files.flatMap((file) => file.match(/^packages\/[^/]+/) ?? []))
  expect(packagesOf(short)).toEqual(packagesOf(testFiles()))
  const required = [
    "packages/core/test/raft/safety",
    "packages/core/test/raftstore/workers/splitCheck",
    "packages/scheduler/test/regions/splits",
    ...["memory", "rocksdb", "sqlite"].map((engine) => `packages/engine-${engine}/test/conformance`),
    "tests/product/hermitage/embedded",
    "tests/sim/test/group/faults",
    "tests/sim/test/workloads/quickScenarios",
    "tests/product/guide/readmeExample"
  ]
  expect(required.filter((name) => !short.includes(`${name}.test.ts`))).toEqual([])
})

test("flags without a folder, a file or a name select nothing", () => {
  const refused = [["--al"], ["--bail", "--timeout=5"]]
  const accepted = [[], ["--bail", "packages/core"], ["-t", "split"], ["--test-name-pattern=split"]]
  expect([...refused, ...accepted].filter(selectsNothing)).toEqual(refused)
})
