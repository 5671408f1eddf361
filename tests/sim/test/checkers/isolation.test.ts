/** Small histories: one for each anomaly that the checker must find, and some that snapshot isolation allows. */
import { describe, expect, test } from "bun:test"
import { findAnomaly, type Step, type TransactionRecord } from "../../src/checkers/isolation.ts"

/**
 * `a: x=1,2 y+3` is transaction a, which read [1 2] in x and appended 3 to y. `a?` has an unknown outcome, `a!` has failed.
 * Transactions run at the same time; those after a line `then` were called when the others before it had ended.
 */
const historyOf = (text: string): ReadonlyArray<TransactionRecord> => {
  let from = 0
  return text
    .trim()
    .split("\n")
    .flatMap((line) => {
      const [head = "", ...steps] = line.trim().split(/\s+/)
      if (head === "then") {
        from += 2
        return []
      }
      const outcome = head.includes("?") ? "unknown" : head.includes("!") ? "failed" : "committed"
      return [{ name: head[0] ?? "", called: from, returned: from + 1, outcome, steps: steps.map(stepOf) } as const]
    })
}
const stepOf = (text: string): Step => {
  const [, key = "", sign, values = ""] = /^(\w+)([=+])(.*)$/.exec(text) ?? []
  if (sign === "+") return { type: "append", key, value: values }
  return { type: "read", key, values: values === "" ? [] : values.split(",") }
}

const anomalies: ReadonlyArray<readonly [name: string, why: string, history: string]> = [
  [
    "G0",
    "the lists have the values of two transactions in different orders",
    "a: x+1 y+2\nb: x+3 y+4\nc: x=1,3\nd: y=4,2"
  ],
  ["G1a", "a value of a failed transaction", "a!: x+1\nb: x=1"],
  ["G1b", "a list between two appends of one transaction", "a: x+1 x+2\nb: x=1"],
  ["G1c", "two transactions have read each other's values", "a: x+1 y=2\nb: y+2 x=1"],
  ["G-single", "a read of one key before a transaction, and of the other key after it", "a: x+1 y+2\nb: x=1 y="],
  ["G-single", "the half of a transaction with an unknown outcome", "a?: x+1 y+2\nb: x=1 y="],
  ["G-nonadjacent", "two reads with different orders of two transactions", "a: x+1\nb: y+2\nc: x=1 y=\nd: y=2 x="],
  ["G-single-realtime", "an old snapshot", "a: x+1\nthen\nb: x=\nc: x=1"],
  ["G-single-realtime", "a committed value that no read finds", "a: x+1\nthen\nb: x="],
  ["G1c-realtime", "a value that was read before its transaction was called", "a: x=1\nthen\nb: x+1"],
  ["incompatible order", "a lost update", "a: x= x+1\nb: x= x+2\nc: x=1\nd: x=2"],
  ["duplicate", "a value that was appended once", "a: x+1\nb: x=1,1"],
  ["unknown value", "a value from nowhere", "a: x=7"],
  ["unknown value", "a value of another key", "a: y+7\nb: x=7"],
  ["internal", "a transaction does not find its own value", "a: x+1 x="],
  ["internal", "a read that is not repeatable", "a: x+1\nb: x= x=1"]
]

describe("anomalies", () => {
  for (const [name, why, history] of anomalies) {
    test(`${name}: ${why}`, () => {
      expect(findAnomaly(historyOf(history))?.name).toBe(name)
    })
  }
})

const writeSkews: ReadonlyArray<readonly [name: string, why: string, history: string]> = [
  ["G2", "write skew", "a: x= y= x+1\nb: x= y= y+2\nthen\nc: x=1 y=2"],
  ["G2", "three transactions with a circle of rw only", "a: x= y+1\nb: y= z+2\nc: z= x+3\nthen\nd: x=3 y=1 z=2"],
  ["G2", "write skew that only a reader shows", "a: x= y= x+1\nb: y+2\nc: x= y=2"],
  ["G2", "write skew with an unknown outcome, whose value was read", "a?: y= x+1\nb: x= y+2\nthen\nc: x=1"]
]

const legal: ReadonlyArray<readonly [why: string, history: string]> = [
  ["write skew of which one half has failed", "a!: y= x+1\nb: x= y+2\nthen\nc: x= y=2"],
  ["a chain of rw", "a: x= y+1\nb: y= z+2\nc: z="],
  ["a long fork is none if the reads agree", "a: x+1\nb: y+2\nc: x=1 y=\nd: x=1 y=2"],
  ["a transaction with an unknown outcome did not commit", "a?: x+1 y+2\nthen\nb: x= y="],
  ["a transaction with an unknown outcome commits later", "a?: x+1\nthen\nb: x=\nthen\nc: x=1"],
  ["a failed transaction has read old data", "a: x+1\nthen\nb!: x= x+2\nthen\nc: x=1"],
  ["own values are at the end of a list", "a: x+1\nthen\nb: x=1 x+2 x=1,2 x+3 x=1,2,3\nthen\nc: x=1,2,3"],
  ["nothing", "a:"]
]

describe("histories that snapshot isolation allows", () => {
  for (const [why, history] of [...legal, ...writeSkews.map(([, why, history]) => [why, history])]) {
    test(why, () => {
      expect(findAnomaly(historyOf(history))).toBeUndefined()
    })
  }
})

describe("strict serializability", () => {
  const nameOf = (history: string) => findAnomaly(historyOf(history), "serializable")?.name
  test("refuses all that snapshot isolation refuses", () => {
    expect(anomalies.map(([, , history]) => nameOf(history))).toEqual(anomalies.map(([name]) => name))
  })
  for (const [why, history] of legal) test(`allows it: ${why}`, () => expect(nameOf(history)).toBeUndefined())
  test("a circle of two rw and real time is refused, although a serial order exists", () => {
    const [a, b] = historyOf("a: x+1\nthen\nb: y=")
    const long = { ...historyOf("c: x= y+2")[0], returned: 9 }
    expect(findAnomaly([a, b, long])).toBeUndefined()
    expect(findAnomaly([a, b, long], "serializable")?.name).toBe("G2-realtime")
  })
  for (const [name, why, history] of writeSkews) {
    test(`${name}: ${why}`, () => expect(nameOf(history)).toBe(name))
  }
})

test("the story tells what each transaction shows about the next one", () => {
  expect(findAnomaly(historyOf("a: x+1 y+2\nb: x=1 y="))?.story).toBe(
    [
      "no order of snapshots and commits explains this circle from a to itself:",
      "  a appended 1 to x, and the other has read it: b. So a committed before it began.",
      "  b has read y without 2, which the other appended: a. So b began before it committed.",
      "  a (committed, 0 to 1): x += 1, y += 2",
      "  b (committed, 0 to 1): x = [1], y = []"
    ].join("\n")
  )
})
