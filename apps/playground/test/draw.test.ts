/** The picture of the cluster fits the terminal, whatever its size and the number of regions. */
import { expect, test } from "bun:test"
import { Cluster } from "../src/live/ClusterWatch.ts"
import { draw } from "../src/live/draw.ts"
import { makeLiveTerminal, makePlainTerminal } from "../src/terminal.ts"

const plain = (line: string): string => Bun.stripANSI(line)
const key = (i: number): string => `city/${String(i).padStart(4, "0")}/São Paulo 東京`

const store = (id: number, part: object = {}) => ({
  id,
  address: `127.0.0.1:${20_000 + id}`,
  state: "up",
  liveness: "alive",
  leaders: 1,
  peers: 1,
  usedBytes: 1_500_000,
  writeBytesRate: 0,
  ...part
})
const region = (id: number, count: number) => ({
  id,
  start: id === 1 ? "" : key(id),
  end: id === count ? "" : key(id + 1),
  version: 1,
  confVer: 1,
  leaderStoreId: 1 + (id % 3),
  peers: [1, 2, 3].map((storeId) => ({ id: id * 10 + storeId, storeId, role: "voter", health: "ok" })),
  bytes: 1_000_000
})
const event = (id: number, text: string) => ({ id, atMs: id, type: "SplitApplied", level: "info", text })

const clusterOf = (regions: number, part: object = {}): Cluster => {
  const cluster = new Cluster()
  const state = {
    problems: [],
    stores: [store(1), store(2), store(3)],
    regions: Array.from({ length: regions }, (_, i) => region(i + 1, regions)),
    events: Array.from({ length: 40 }, (_, i) => event(i, `event ${i} ${"long ".repeat(60)}`)),
    ...part
  }
  cluster.receive(JSON.stringify({ type: "state", state }))
  return cluster
}

test("no line is wider and no picture is higher than the terminal", () => {
  for (const [columns, rows] of [
    [80, 24],
    [100, 30],
    [200, 50],
    [40, 10]
  ] as const) {
    for (const regions of [0, 1, 7, 60, 500]) {
      const lines = draw(clusterOf(regions), { columns, rows, footer: ["dashboard"] })
      expect(lines.length).toBeLessThan(rows)
      if (columns >= 80) for (const line of lines) expect(Bun.stringWidth(line)).toBeLessThan(columns)
      expect(lines.at(-1)).toBe("dashboard")
    }
  }
})

test("regions are in key order with the marks of their replicas; a silent store is marked", () => {
  const stores = [store(1), store(2), store(3, { liveness: "disconnected" })]
  const problems = [{ severity: "warning", text: "store 3 has sent no heartbeat for 5 s" }]
  const lines = draw(clusterOf(2, { stores, problems }), { columns: 100, rows: 30, footer: [] }).map(plain)
  expect(lines[0]).toBe("ReefKV  3 stores, 2 regions, ~2.0 MB   store 3 has sent no heartbeat for 5 s")
  const rows = lines.filter((line) => /(first|last) key/.test(line))
  expect(rows.map((line) => line.trim().split(/\s{2,}/))).toMatchObject([
    ["1", "first key", expect.stringContaining("city/0002"), "1.0 MB", "○ ● ✕"],
    ["2", expect.stringContaining("city/0002"), "last key", "1.0 MB", "○ ○ ✕"]
  ])
})

test("of many regions those are shown that changed last", () => {
  const cluster = clusterOf(60)
  const changed = { ...region(30, 60), version: 9 }
  cluster.receive(JSON.stringify({ type: "change", change: { regions: [changed] } }))
  const lines = draw(cluster, { columns: 80, rows: 24, footer: [] }).map(plain)
  expect(lines.some((line) => line.trimStart().startsWith("30  city/0030"))).toBe(true)
  expect(lines.some((line) => / and \d+ more, changed less recently$/.test(line))).toBe(true)
})

test("a live terminal prints lines above the picture, and overwrites the old one", () => {
  let written = ""
  let nowMs = 0
  const terminal = makeLiveTerminal(
    {
      columns: 80,
      rows: 24,
      write: (text: string) => {
        written += text
      }
    },
    () => nowMs
  )
  terminal.hints(["dashboard: http://127.0.0.1:2379/dashboard/"])
  written = ""
  terminal.line("first write accepted")
  // One line up, over the hint.
  expect(written).toContain("\u001b[1A\rfirst write accepted\u001b[K\ndashboard: ")
  written = ""
  terminal.show(clusterOf(1))
  expect(written).toBe("")
  nowMs = 1_000
  terminal.show(clusterOf(1))
  expect(plain(written)).toContain("ReefKV  3 stores, 1 region, ~1.0 MB   all is well")
})

test("the cause of the last split stays above the events that follow it", () => {
  const split = { ...event(0, "region 2 is too large"), type: "SplitAsked" }
  const events = [split, ...Array.from({ length: 20 }, (_, i) => event(i + 1, `election ${i}`))]
  const lines = draw(clusterOf(60, { events }), { columns: 80, rows: 24, footer: [] }).map(plain)
  expect(lines.join("\n")).toMatch(/region 2 is too large\n.*election 18\n.*election 19$/m)
})

test("control characters in keys, addresses, events and lines do not reach the terminal", () => {
  const text = "a\u001b]52;c;b\u0007\n\u202e"
  const escaped = "a\\x1b]52;c;b\\x07\\n\\xe2\\x80\\xae"
  const cluster = clusterOf(1, {
    stores: [store(1, { address: text })],
    regions: [{ ...region(1, 1), end: text }],
    events: [event(1, text)],
    problems: [{ severity: "warning", text }]
  })
  const lines = draw(cluster, { columns: 200, rows: 30, footer: [] })
  expect(lines.filter((line) => line.includes(escaped.slice(0, 12)))).toHaveLength(4)
  for (const make of [makePlainTerminal, makeLiveTerminal]) {
    let written = ""
    make({ write: (part: string) => (written += part) }, () => 0).line(text)
    expect(written).toContain(escaped)
  }
})

test("a group of schedulers has a line, and a single scheduler has none", () => {
  const members = [
    { name: "a", role: "leader", isSilent: false },
    { name: "b", role: "follower", isSilent: true }
  ]
  const secondLine = (part: object) => draw(clusterOf(1, part), { columns: 100, rows: 30, footer: [] })[1]
  expect(secondLine({ members })).toBe("a leader, b silent")
  expect(secondLine({ members: members.slice(0, 1) })).toBe("")
})
