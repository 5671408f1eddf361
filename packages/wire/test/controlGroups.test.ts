import { expect, test } from "bun:test"
import { groupMemoryLimit } from "../src/controlGroups.ts"

const limitOf = (groups: string | undefined, files: Record<string, string>) =>
  groupMemoryLimit((path) => (path === "/proc/self/cgroup" ? groups : files[path.replace("/sys/fs/cgroup/", "")]))

test.each([
  ["a parent", { "app.slice/memory.max": "300\n", "app.slice/app.service/memory.max": "max\n" }, 300],
  ["its own group", { "app.slice/memory.max": "300\n", "app.slice/app.service/memory.max": "200\n" }, 200],
  ["the soft limit of a parent", { "app.slice/memory.max": "300\n", "app.slice/memory.high": "250\n" }, 250],
  ["a container that sees its group as the root", { "memory.max": "400\n" }, 400],
  ["no group", { "app.slice/memory.max": "max\n", "other.slice/memory.max": "100\n" }, Number.POSITIVE_INFINITY]
])("cgroup v2: the lowest limit is that of %s", (_, files, bytes) => {
  expect(limitOf("0::/app.slice/app.service\n", files)).toBe(bytes)
})

test("cgroup v1: the parents in the memory controller's hierarchy count", () => {
  const files = {
    "memory/task/one/memory.limit_in_bytes": "9223372036854771712\n",
    "memory/task/memory.limit_in_bytes": "300\n",
    "memory/other/memory.limit_in_bytes": "100\n"
  }
  expect(limitOf("5:cpu,cpuacct:/other\n4:memory:/task/one\n0::/\n", files)).toBe(300)
})

test("a system without control groups has no limit", () => {
  expect(limitOf(undefined, {})).toBe(Number.POSITIVE_INFINITY)
})
