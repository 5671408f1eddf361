import { Schedule } from "effect"

/** The backoff after a failed stream: 100 ms, doubled up to 3 s, each ± 20 %. */
export const linkSchedule = Schedule.min([Schedule.exponential("100 millis", 2), Schedule.spaced("3 seconds")]).pipe(
  Schedule.jittered
)
