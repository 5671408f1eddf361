/** The engines report background work that has failed as warnings in the log. A program gets them through a listener. */
import { Effect, Logger } from "effect"

/** Offers each warning to `take`. The current loggers get what `take` declines, and all other levels. */
export const divertWarnings =
  (take: ((message: string) => boolean) | undefined) =>
  <A, E, R>(work: Effect.Effect<A, E, R>): Effect.Effect<A, E, R> =>
    Effect.updateService(work, Logger.CurrentLoggers, (loggers) => {
      if (take === undefined) return loggers
      const diverting = Logger.make((entry) => {
        if (entry.logLevel === "Warn" && take([entry.message].flat().join(": "))) return
        for (const logger of loggers) logger.log(entry)
      })
      return new Set([diverting])
    })
