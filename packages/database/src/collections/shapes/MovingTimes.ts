/**
 * Finds a time that a migration takes from the clock. A read does not store its result, so such a time would move with
 * each read. One result cannot show that, because a fixed date, or a stored date plus two weeks, is correct. So the
 * migrations are repeated after the clock has ticked.
 *
 * That wait would be too long for each row. A time from the clock is the present plus a round duration, so only rows
 * with such a time wait. Other times look like that once in a thousand reads. A time that is rounded to minutes or days
 * ticks too rarely, and is not found.
 */

import { hold } from "@reefkv/client"
import type { Row } from "../../format/layout.ts"
import { decodeValue } from "../../format/values.ts"
import { type Migrations, migrated } from "../../schemas/migrations/upgraded.ts"
import { hasNearTime, nowMs, type RandomPath } from "../../schemas/validation/generated.ts"
import { differencesOf } from "../../schemas/values/differenceOf.ts"
import { partsOf } from "../../schemas/values/leaves.ts"
import { valueAt } from "../../schemas/values/paths.ts"
import type { Clock } from "../../time/Clock.ts"
import type { AnyCollection } from "../definitions/Collection.ts"

const [secondMs, hourMs] = [1_000, 3_600_000]
/**
 * After a wait for the next second has found nothing, a definition waits only for milliseconds for this long. One in
 * 3,600 stored times in seconds looks like the clock, so a scan would otherwise lose a second for every 3,600 rows.
 */
const restMs = 60_000

/** Returns the last version whose rows pass through a function, or -1. Steps cannot read the clock. */
export const lastFunctionIn = (migrations: Migrations): number =>
  migrations.findLastIndex((one) => typeof one === "function" || one["~changes"] === undefined)

/** Returns the milliseconds of a time near the present. A Unix time in seconds is far below the present. */
const msOf = (time: unknown, presentMs: number): number => {
  const number = typeof time === "string" ? Date.parse(time) : Number(time)
  return number < presentMs / 100 ? Math.round(number * secondMs) : number
}

/**
 * Returns the resolution in milliseconds of a time in the value that can be a reading of the clock between `fromMs` and
 * `toMs`, plus a round duration. Returns 0 if there is none.
 */
const tickIn = (value: unknown, fromMs: number, toMs: number): number => {
  if (typeof value === "object" && !(value instanceof Date))
    return partsOf(value).reduce<number>((max, part) => Math.max(max, tickIn(part, fromMs, toMs)), 0)
  if (!hasNearTime(value)) return 0
  const ms = msOf(value, toMs)
  const isRound = (unitMs: number, startMs: number) => (((ms - startMs) % unitMs) + unitMs) % unitMs <= toMs - startMs
  if (ms % secondMs === 0 && isRound(hourMs, fromMs - secondMs + 1)) return secondMs
  return isRound(secondMs, fromMs) ? 1 : 0
}

export class MovingTimes {
  private readonly clock: Clock
  /** The definitions whose migrations are known to read the clock. Their rows do not wait, or a repair would crawl. */
  private readonly proven = new WeakSet<AnyCollection>()
  private readonly restsUntilMs = new WeakMap<AnyCollection, number>()

  constructor(clock: Clock) {
    this.clock = clock
  }

  /** Returns the path of a time from the clock. `value` is the result of a read of the row that began at `startMs`. */
  pathIn(definition: AnyCollection, row: Row, value: unknown, startMs: number): RandomPath {
    return tickIn(value, startMs, nowMs()) === 0 ? undefined : this.examine(definition, row)
  }

  private examine(definition: AnyCollection, { encoded, version }: Row): RandomPath {
    const { migrations, name: collection } = definition
    const migrate = () => migrated(migrations, decodeValue(encoded), version, migrations.length, () => ({ collection }))
    const [fromMs, first, toMs] = [nowMs(), migrate(), nowMs()]
    const gained = differencesOf(decodeValue(encoded), first)
    const ticks = gained.map((path) => tickIn(valueAt(first, path), fromMs, toMs))
    const tickMs = Math.max(0, ...new Set(ticks))
    if (tickMs === 0) return undefined
    if (this.proven.has(definition)) return gained[ticks.indexOf(tickMs)]
    const waitMs = this.clock.nowMs() < (this.restsUntilMs.get(definition) ?? 0) ? 1 : tickMs
    // One more millisecond, because a timer can end that much before the clock shows its time.
    return hold(this.clock.pause(waitMs - (toMs % waitMs) + 1)).then(() => {
      const path = differencesOf(first, migrate()).find((one) => hasNearTime(valueAt(first, one)))
      if (path !== undefined) this.proven.add(definition)
      else if (waitMs === secondMs) this.restsUntilMs.set(definition, this.clock.nowMs() + restMs)
      return path
    })
  }
}
