import { expect, test } from "bun:test"
import { setImmediate as nextTurn } from "node:timers/promises"
import { testSources } from "./seeds.ts"

const engine = {}
const messageOf = (call) => {
  try {
    call()
  } catch (error) {
    return error.message
  }
  return "did not throw"
}
const refusal = "comes from broken code"

test.each([
  ["a deleted method", () => engine.splitKeys()],
  ["a missing object", () => engine.parts.splitKeys],
  ["a missing class", () => new engine.splitKeys()],
  ["a missing variable", () => splitKeys]
])("the error of %s meets no expectation of a text", async (_, call) => {
  const message = messageOf(call)
  expect(message.includes("splitKeys")).toBe(true)
  expect(messageOf(() => expect(call).toThrow("splitKeys"))).toInclude(refusal)
  const throwingLater = async () => await expect(async () => call()).toThrow(/splitKeys/)
  expect(await throwingLater().catch((error) => error.message)).toInclude(refusal)
  expect(messageOf(() => expect(message).toContain("splitKeys"))).toInclude(refusal)
  expect(messageOf(() => expect(message).toMatch(/splitKeys/))).toInclude(refusal)
  const rejecting = async () => await expect(Promise.resolve().then(call)).rejects.toThrow("splitKeys")
  expect(await rejecting().catch((error) => error.message)).toInclude(refusal)
  const resolving = async () => await expect(nextTurn(message)).resolves.toContain("splitKeys")
  expect(await resolving().catch((error) => error.message)).toInclude(refusal)
})

test("an awaited matcher waits for a promise that is still pending", async () => {
  const steps = []
  const failLater = async () => {
    steps.push(await nextTurn("failed"))
    throw new Error("late")
  }
  await expect(failLater()).rejects.toThrow("late")
  expect(steps).toEqual(["failed"])
  await expect(failLater()).rejects.not.toThrow("other")
  await expect(failLater()).rejects.toMatchObject({ message: "late" })
  expect(steps).toHaveLength(3)
})

test("other errors are matched as usual, and so is a TypeError that the test names", async () => {
  const call = () => {
    throw new TypeError("onEvent is not a function")
  }
  expect(call).toThrow("onEvent")
  expect(call).not.toThrow("other")
  expect(() => engine.splitKeys()).toThrow(TypeError)
  const quoted = `migration 1 has failed: TypeError: ${messageOf(() => engine.splitKeys())}`
  expect(quoted).toContain("has failed: TypeError")
  await expect(Promise.reject(new Error(quoted))).rejects.toThrow(/has failed: TypeError/)
  await expect(Promise.resolve().then(call)).rejects.toThrow(/onEvent/)
  expect([1, 2]).toContain(2)
})

test("a failure keeps its label", () => {
  expect(messageOf(() => expect("text", "row 7").toContain("other"))).toInclude("row 7")
  expect(messageOf(() => expect(() => {}, "row 8").toThrow("other"))).toInclude("row 8")
})

test("a matcher returns nothing, so a property may return its result", () => {
  const results = [
    expect("a").toContain("a"),
    expect("a").not.toMatch(/b/),
    expect(() => JSON.parse("")).toThrow("JSON")
  ]
  expect(results).toEqual([undefined, undefined, undefined])
})

test("an expectation that is not met still fails", async () => {
  const throwing = () => JSON.parse("{")
  for (const unmet of [
    () => expect(throwing).toThrow("other"),
    () => expect(throwing).toThrow(RangeError),
    () => expect(throwing).not.toThrow(),
    () => expect(() => {}).toThrow("other"),
    () => expect("text").toContain("other"),
    () => expect("text").not.toContain("text"),
    () => expect(undefined).not.toContain("text"),
    () => expect("text").toMatch(/other/),
    () => expect("text").not.toMatch(/text/),
    async () => await expect(Promise.resolve().then(throwing)).rejects.toThrow("other"),
    async () => await expect(nextTurn().then(throwing)).rejects.toThrow("other"),
    async () => await expect(nextTurn("text")).resolves.not.toContain("text"),
    async () => await expect(Promise.resolve()).rejects.toThrow("other")
  ]) {
    const outcome = await Promise.try(unmet).then(
      () => "passed",
      () => "failed"
    )
    expect(outcome, String(unmet)).toBe("failed")
  }
})

/** Expectations that every error meets. */
const anyError =
  /(?<!\.not)\.toThrow(Error)?\((Error)?\)|expect\((yield\* )?\w+\.isFailure\(.*\)\.toBe\(true\)|_tag\)\.toBe\("Failure"\)/

test("a test that expects an error checks its class, reason or message", () => {
  const vague = [...testSources()].flatMap(([file, text]) =>
    text.split("\n").flatMap((line, at) => (anyError.test(line) ? [`${file}:${at + 1}`] : []))
  )
  expect(vague).toEqual([])
})

test.each([
  ["await expect(sweep()).rejects.toThrow()", true],
  ["expect(call).toThrow(Error)", true],
  ["expect(Exit.isFailure(yield* Effect.exit(write))).toBe(true)", true],
  ["expect(yield* Effect.isFailure(write)).toBe(true)", true],
  ['expect(exit._tag).toBe("Failure")', true],
  ["expect(call).not.toThrow()", false],
  ["expect(call).toThrow(RangeError)", false]
])("every error meets %s: %p", (line, isVague) => {
  expect(anyError.test(line)).toBe(isVague)
})
