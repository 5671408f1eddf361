import { expect, test } from "bun:test"
import { Result } from "effect"
import { parseMoment } from "../../src/replay/Moment.ts"

const hour = 3_600_000
const nowMs = Date.parse("2026-06-10T23:30:00Z")
/** Central European time in 2026. */
const berlin = (ms) => (ms >= Date.parse("2026-03-29T01:00Z") && ms < Date.parse("2026-10-25T01:00Z") ? 2 * hour : hour)
const parsed = (text) => Result.merge(parseMoment(text, nowMs, berlin))

test.each([
  ["2026-03-01T14:30:00Z", "2026-03-01T14:30:00Z"],
  ["2026-03-01T14:30:05.123456Z", "2026-03-01T14:30:05.123Z"],
  ["2026-03-01 14:30:05.5 UTC", "2026-03-01T14:30:05.500Z"],
  ["2026-03-01T14:30-05:30", "2026-03-01T20:00Z"],
  ["2026-03-01 14:30:00 +0100", "2026-03-01T13:30Z"],
  ["2026-03-01 14:30:00+02", "2026-03-01T12:30Z"],
  ["2026-03-01 15:30", "2026-03-01T14:30Z"],
  ["2026-06-01T15:30", "2026-06-01T13:30Z"],
  ["2026-03-29 03:00", "2026-03-29T01:00Z"],
  ["1:15", "2026-06-10T23:15Z"],
  ["today 23:15 utc", "2026-06-10T23:15Z"],
  [" Yesterday  15:30 ", "2026-06-10T13:30Z"],
  ["10 minutes ago", "2026-06-10T23:20Z"],
  ["an hour ago", "2026-06-10T22:30Z"],
  ["1h30m ago", "2026-06-10T22:00Z"],
  ["2 days 5sec ago", "2026-06-08T23:29:55Z"]
])("%p is the time %s", (text, time) => expect(parsed(text)).toEqual(Date.parse(time)))

test("a timestamp keeps all its digits", () => expect(parsed("466915713024000001")).toEqual(466915713024000001n))

test.each([
  ["2026-10-25 02:30", "occurs twice in the local time zone, because the clocks were set back. Write 2026-10-25T00:30"],
  ["2026-03-29 02:30", "the clocks were set forward"],
  ["2026-02-30 10:00", "a date that does not exist"],
  ["2026-13-01 10:00", "a date that does not exist"],
  ["2026-03-01 24:00", "a time of day that does not exist"],
  ["2026-03-01 10:00+25:00", "an offset from UTC that does not exist"],
  ["2026-03-01", "is a whole day"],
  ["yesterday", "is a whole day"],
  ["1781134200", "is not a database timestamp"],
  ["10m", 'Write "10m ago"'],
  ["99999999 days ago", "is before 1970"],
  ["now", "the newest state is restored"],
  ["03/04/2026 10:00", "is not a time"],
  ["2026-03-01 10:00 CST", "is not a time"],
  ["1 month ago", "is not a time"],
  ["-5m ago", "is not a time"],
  ["", "is not a time"]
])("%p is refused", (text, why) => expect(parsed(text)).toContain(why))
