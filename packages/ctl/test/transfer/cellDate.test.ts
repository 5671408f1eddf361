import { expect, test } from "bun:test"
import { cellDateOf } from "../../src/transfer/cellDate.ts"

const read = (cell: string, dateOrder?: "dmy" | "mdy", timeZone?: string) => cellDateOf(cell, { dateOrder, timeZone })
const day = new Date("2026-03-04")

test.each([
  "2026-03-04",
  "2026/3/4",
  "2026. 03. 04.",
  "2026-Mar-04",
  "4 Mar 2026",
  "04-Mar-2026",
  "04MAR2026",
  "4. March 2026",
  "4th of March, 2026",
  "Mar. 4, 2026",
  "Wednesday, March 4, 2026",
  "Wed 04/Mar 2026",
  "4 March 2026, Wednesday"
])("%s does not depend on the order", (cell) => {
  for (const order of [undefined, "dmy", "mdy"] as const) expect(read(cell, order)).toEqual(day)
})

test.each(["4/3/2026", "04.03.2026", "4-3-2026", "4. 3. 2026"])("%s needs an order", (cell) => {
  expect(() => read(cell)).toThrow("--date-order")
  expect(read(cell, "dmy")).toEqual(day)
  expect(read(cell, "mdy")).toEqual(new Date("2026-04-03"))
})

test.each([
  ["0:05", "00:05"],
  ["14.30.15", "14:30:15"],
  ["14:30:15,25", "14:30:15.250"],
  ["12:00 AM", "00:00"],
  ["12:00:01 PM", "12:00:01"],
  ["2:30\u202fPM", "14:30"],
  ["at 2 p.m.", "14:00"],
  ["2:30pm GMT+05:30", "09:00"],
  ["2:30 AM -01:00", "03:30"],
  ["2:30 -0100", "03:30"]
])("the time %s is %s", (time, utc) => {
  for (const date of ["3/4/2026", "2026-03-04", "Wed, Mar 4, 2026,"]) {
    expect(read(`${date} ${time}`, "mdy", "UTC")).toEqual(new Date(`2026-03-04T${utc}Z`))
  }
})

test.each([
  ["en-US", "mdy"],
  ["en-GB", "dmy"]
] as const)("each month and weekday of %s is read in the given zone", (locale, order) => {
  for (const dateStyle of ["full", "medium"] as const) {
    const { format } = new Intl.DateTimeFormat(locale, { dateStyle, timeStyle: "medium", timeZone: "Asia/Tokyo" })
    for (let month = 0; month < 12; month++) {
      const time = new Date(Date.UTC(2024, month, 29, 2 * month, 5, 6))
      expect(read(format(time), order, "Asia/Tokyo")).toEqual(time)
    }
  }
})

test("the order is not inferred from a day above 12", () => {
  expect(() => read("31/12/2024")).toThrow("unknown order")
})

test.each([
  ["29 Feb 2026", "not a valid date"],
  ["31.04.2026", "not a valid date"],
  ["0/1/1900", "not a valid date"],
  ["12/31/2026", "not a valid date with --date-order dmy"],
  ["4 Mar 2026 24:00 UTC", "not a valid date"],
  ["4 Mar 2026 13:00 PM", "1 to 12"],
  ["4 Mar 2026 1:00 PM", "--time-zone"],
  ["4 Mar 2026 1:00 PM CST", "known form"],
  ["Wed 3/4/2026", "2026-04-03, which is another day"],
  ["4-Mar-26", "two-digit year"],
  ["04.03.26 10:00", "two-digit year"],
  ["4 Mar 2026 10:00-11:00", "known form"],
  ["4 Mar 2026 9:00 a.m.-11:00", "known form"],
  ["March 2026", "known form"],
  ["4-Mar", "known form"],
  ["4 Mai 2026", "known form"],
  ["46085", "count of days"]
])("%s is refused", (cell, problem) => {
  expect(() => read(cell, "dmy")).toThrow(problem)
})

test.each([
  ["03/13/2026", "dmy", "mdy"],
  ["13.03.2026 10:00", "mdy", "dmy"],
  ["Wed 3/4/2026", "dmy", "mdy"],
  ["Mon 3/4/2026", "dmy", undefined],
  ["02/30/2026", "dmy", undefined],
  ["13/13/2026", "mdy", undefined],
  ["3/4/2026 10:00", "dmy", undefined]
])("%s is refused with %s, and the order that fits is %p", (cell, order, otherDateOrder) => {
  expect(() => read(cell, order)).toThrow(expect.objectContaining({ otherDateOrder }))
})
