/**
 * Sends one HTTP request and reads its whole response, with timeouts. `fetch` alone would wait for minutes on a
 * connection that has stalled.
 */
import { codeOf, isDenied } from "@reefkv/base"
import { messageOf } from "@reefkv/wire"
import { Effect } from "effect"

/** The timeout for a response to begin, and for each further piece of it. */
export const silenceMsMax = 15_000
/** After this long without data, the user is told that the server does not answer. */
export const silenceMsTold = 5_000
/**
 * The delays after which a small request that has no response yet is hedged with another copy. Source: "Performance
 * design patterns for Amazon S3".
 */
const repeatAfterMs = [2_000, 6_000]
/**
 * The maximum size of a response. Reads ask for ranges and listings for pages, so only a server that ignores these
 * limits sends more.
 */
const answerBytesMax = 64 * 1024 * 1024

export interface Answer {
  readonly status: number
  readonly headers: Headers
  readonly body: Uint8Array
}

/** The failure of a request that got no response. `why` usually comes from the runtime. */
export interface NoAnswer {
  readonly why: string
  /** True if the runtime's permissions forbid the connection. */
  readonly isForbidden: boolean
}

const noAnswer = (why: string): NoAnswer => ({ why, isForbidden: false })

/**
 * Extracts the reason from an error of `fetch`. Node's message is only "fetch failed", and the reason is in `cause`.
 */
const failureOf = (error: unknown): NoAnswer => {
  const cause = error instanceof Error && error.cause instanceof Error ? error.cause : error
  const text = messageOf(cause)
  const code = codeOf(cause)
  return { why: text.includes(code) ? text : `${code} ${text}`.trim(), isForbidden: isDenied(cause) }
}

const calling = <A>(call: () => Promise<A>) => Effect.tryPromise({ try: call, catch: failureOf })

const within = <A>(extraMs: number, onSilence: Effect.Effect<void>, call: Effect.Effect<A, NoAnswer>) =>
  Effect.raceFirst(
    call,
    Effect.gen(function* () {
      yield* Effect.delay(onSilence, silenceMsTold + extraMs)
      yield* Effect.sleep(silenceMsMax - silenceMsTold)
      return yield* Effect.fail(noAnswer(`it sent nothing for ${Math.round((silenceMsMax + extraMs) / 1000)} s`))
    })
  )

/**
 * Sends the request and reads the response. `uploadMs` extends the timeout by the time that sending the body may take,
 * because `fetch` does not report the progress of an upload.
 */
export const exchange = Effect.fnUntraced(function* (
  url: string,
  request: RequestInit,
  uploadMs: number,
  onSilence: Effect.Effect<void>,
  mayRepeat: boolean
) {
  const signal = yield* Effect.abortSignal
  // A redirect is never followed: the data and the session token must reach only the configured server.
  const send = calling(() => fetch(url, { ...request, redirect: "manual", signal }))
  // Hedged copies do not cancel the first request, so a server that is only slow can still answer it.
  const repeats = mayRepeat ? repeatAfterMs.map((ms) => Effect.delay(send, ms + uploadMs)) : []
  const { body, headers, status } = yield* within(uploadMs, onSilence, Effect.raceAllFirst([send, ...repeats]))
  const reader = body?.getReader()
  const pieces: Array<Uint8Array> = []
  for (let bytes = 0; reader !== undefined;) {
    const { done, value } = yield* within(
      0,
      onSilence,
      calling(() => reader.read())
    )
    if (done) break
    pieces.push(value)
    bytes += value.length
    if (bytes > answerBytesMax) return yield* Effect.fail(noAnswer(`it sent more than ${answerBytesMax} bytes`))
  }
  const answer: Answer = { status, headers, body: Buffer.concat(pieces) }
  return answer
}, Effect.scoped)
