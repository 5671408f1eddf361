/** Reads JSON from the status port of a store. */
import { Security } from "@reefkv/rpc"
import { Effect, Schema } from "effect"
import { getFrom } from "../port/getFrom.ts"
import { parseAddress } from "../port/OnePort.ts"

const ANSWER_MS = 3_000
const BODY_CHARS_MAX = 1024 * 1024

/** Returns undefined if the store does not answer in time, or if its answer is an error or does not match `schema`. */
export const storeJson = <S extends Schema.ConstraintDecoder<unknown, never>>(
  statusAddress: string,
  path: string,
  schema: S
): Effect.Effect<S["Type"] | undefined> =>
  Effect.flatMap(Security, ({ tls }) =>
    Effect.callback<string>((resume) => {
      const target = parseAddress(statusAddress)
      const fail = () => resume(Effect.succeed(""))
      if (target === undefined) {
        fail()
        return
      }
      const request = getFrom(tls, { ...target, path }, (response) => {
        let text = ""
        response.setEncoding("utf8")
        response.on("data", (part: string) => {
          text += part
          if (text.length > BODY_CHARS_MAX) request.destroy()
        })
        response.on("end", () => resume(Effect.succeed(response.statusCode === 200 ? text : "")))
        response.on("error", fail)
      })
      request.setTimeout(ANSWER_MS, () => request.destroy())
      request.on("error", fail)
      request.on("close", fail)
      return Effect.sync(() => request.destroy())
    })
  ).pipe(
    Effect.flatMap(Schema.decodeUnknownEffect(Schema.fromJsonString(schema))),
    Effect.orElseSucceed(() => undefined)
  )
