/** Commands for the scheduler run the code of the dashboard's buttons, so they have the same answers and refusals. */
import { type Action, carryOut } from "@reefkv/server"
import { Effect } from "effect"
import type { Lab } from "../Lab.ts"
import type { Until } from "../protocol.ts"
import { refuse } from "./Command.ts"

/** Most operators of a quiet cluster have ended then. */
export const acted: Until = { forMs: 1_000 }

export const act = ({ cluster: { scheduler }, observer }: Lab, action: Action): void => {
  if (scheduler.service === undefined) refuse("the scheduler is down")
  scheduler.ask((service) =>
    Effect.match(
      carryOut(service, () => observer.eventsInClusterTime(), action),
      {
        onSuccess: (text) => observer.say("answer", text),
        onFailure: ({ message }) => observer.say("error", message)
      }
    )
  )
}
