/** The one syntax of durations, which settings, flags and the options of the API share. */
import { expect, test } from "bun:test"
import { parseDuration, timeoutText } from "../../src/text/duration.ts"

test.each([
  ["0", 0],
  ["0s", 0],
  ["250ms", 250],
  ["0.5ms", 0.5],
  ["1.5s", 1_500],
  ["5m", 300_000],
  ["007m", 420_000],
  ["12h", 43_200_000],
  ["2d", 172_800_000],
  ["1h30m0s", 5_400_000],
  ["1h 30 m", 5_400_000],
  ["1m1ms", 60_001]
])("%j is %d ms", (text, ms) => {
  expect(parseDuration(text)).toBe(ms)
})

test.each([
  "",
  " ",
  "10",
  "00",
  "s",
  "-1s",
  "+1s",
  ".5s",
  "1.s",
  "1e3s",
  "1w",
  "1S",
  "1h30",
  "x1s",
  "5 minutes",
  "1s\n"
])("%j is no duration, and does not disturb the next call", (text) => {
  expect(parseDuration(text)).toBeUndefined()
  expect(parseDuration("1s")).toBe(1_000)
})

test("a timeout is printed in seconds only if that loses nothing", () => {
  expect([0, 100, 1_000, 1_500, 120_000].map(timeoutText)).toEqual(["0 ms", "100 ms", "1 s", "1500 ms", "120 s"])
})
