/** One HTTP request and its whole answer, with deadlines. `fetch` alone would wait for minutes on a connection that has stalled. */
import { codeOf, isDenied } from "@reefkv/disk/internal"
import { Effect } from "effect"

/** The longest wait for an answer to begin, and for each further piece of it. */
export const silenceMsMax = 15_000
/** A wait of this length is reported. */
export const silenceMsTold = 5_000
/** When a small request without an answer is sent again. Source: "Performance design patterns for Amazon S3". */
const repeatAfterMs = [2_000, 6_000]
/** Reads ask for ranges and lists for pages, so only a server that ignores these limits sends more. */
const answerBytesMax = 64 * 1024 * 1024

export interface Answer {
  readonly status: number
  readonly headers: Headers
  readonly body: Uint8Array
}

/** The request has no answer. The text comes from the runtime. */
export interface NoAnswer {
  readonly why: string
  /** The runtime's permissions forbid the connection. */
  readonly isForbidden: boolean
}

const noAnswer = (why: string): NoAnswer => ({ why, isForbidden: false })

/** Node says only "fetch failed", and has the reason in `cause`. */
const failureOf = (error: unknown): NoAnswer => {
  const cause = error instanceof Error && error.cause instanceof Error ? error.cause : error
  const text = cause instanceof Error ? cause.message : String(cause)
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

/** `uploadMs` is the time for sending the body, whose progress `fetch` does not show. */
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
  // The first request stays open, so a server that is only slow can still answer it.
  const repeats = mayRepeat ? repeatAfterMs.map((ms) => Effect.delay(send, ms + uploadMs)) : []
  const { body, headers, status } = yield* within(uploadMs, onSilence, Effect.raceAllFirst([send, ...repeats]))
  const reader = body?.getReader()
  const pieces: Array<Uint8Array> = []
  for (let bytes = 0; reader !== undefined; ) {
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
