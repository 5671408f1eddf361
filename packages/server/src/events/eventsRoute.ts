/** `GET /events`: the events of this process as a stream, in the dashboard's format. */
import { Effect } from "effect"
import { eventStream, lastEventId, messageText } from "../port/eventStream.ts"
import type { Route } from "../port/Routes.ts"
import type { Recorded } from "./EventRing.ts"
import { eventRow } from "./eventRow.ts"
import type { ProcessEvent, ProcessEvents } from "./ProcessEvent.ts"

/** Events are batched for this long, because a write to the socket costs more than formatting an event. */
const SEND_MS = 100

const message = (recorded: Recorded<ProcessEvent>): string =>
  messageText({ id: recorded.id, data: JSON.stringify(eventRow(recorded)) })

/** The process's recent events and then new ones, as server-sent events. `Last-Event-ID` resumes the stream. */
export const eventsRoute = (events: ProcessEvents): Route => ({
  method: "GET",
  path: "/events",
  handler: (request) =>
    Effect.sync(() =>
      eventStream((stream) => {
        const last = Number(lastEventId(request) ?? 0)
        stream.write(
          events
            .after(Number.isFinite(last) ? last : 0)
            .map(message)
            .join("")
        )
        let waiting: Array<string> = []
        const send = () => {
          if (waiting.length > 0) stream.write(waiting.join(""))
          waiting = []
        }
        const timer = setInterval(send, SEND_MS)
        const stop = events.listen((recorded) => waiting.push(message(recorded)))
        return () => {
          clearInterval(timer)
          stop()
        }
      })
    )
})
