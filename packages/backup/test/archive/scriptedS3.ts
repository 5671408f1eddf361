/** A server on loopback that gives prepared answers, for what Amazon's S3 does and MinIO does not do on demand. */
import { createServer, type IncomingMessage, type ServerResponse } from "node:http"
import { Clock, Duration, Effect } from "effect"
import { openArchive } from "../../src/archive/openArchive.ts"

export const credentials = {
  accessKeyId: "AKIDTEST",
  secretAccessKey: "secret/key+1",
  sessionToken: "token/of+a=session"
}

type Step = (response: ServerResponse, request: IncomingMessage) => void

export const answer =
  (status: number, body = "", headers = {}): Step =>
  (response) =>
    response.writeHead(status, headers).end(body)
export const errorXml = (code: string, more = "") =>
  `<?xml version="1.0" encoding="UTF-8"?>\n<Error><Code>${code}</Code>${more}<Message>Some text.</Message></Error>`
export const refusal = (status: number, code: string, headers = {}) => answer(status, errorXml(code), headers)
export const stored = answer(200, "", { etag: '"1"' })
/** The server has got the whole request, and the connection breaks before the answer. */
export const lost: Step = (response) => response.socket.destroy()

/** The client's pauses between attempts are shorter than this, and its deadlines are not. */
const deadlineMsMin = 2000

/** Each request gets the next step. `run` records the client's pauses instead of waiting for them. */
export const scriptedS3 = async (...steps: Array<Step>) => {
  const requests = []
  const pausesMs: Array<number> = []
  const server = createServer((request, response) => {
    const { headers, method, url } = request
    const { pathname, searchParams } = new URL(url, "http://127.0.0.1")
    request.resume().on("end", () => {
      requests.push({ method, path: pathname, query: Object.fromEntries(searchParams), headers })
      const step = steps.shift() ?? refusal(400, "UnexpectedRequest")
      // A runtime may repeat a request by itself if a connection that it has used before breaks.
      response.setHeader("connection", "close")
      step(response, request)
    })
  })
  await new Promise((listening) => server.listen(0, "127.0.0.1", listening))
  const endpoint = `http://127.0.0.1:${server.address().port}`
  const run = (effect) =>
    Effect.runPromise(
      Effect.clockWith((clock) => {
        const sleep = (duration) => {
          const ms = Duration.toMillis(duration)
          return ms < deadlineMsMin ? Effect.sync(() => void pausesMs.push(ms)) : clock.sleep(duration)
        }
        return Effect.provideService(effect, Clock.Clock, Object.create(clock, { sleep: { value: sleep } }))
      })
    )
  return {
    archive: await run(openArchive({ location: "s3://bucket/shop", s3: { endpoint, ...credentials } }, {})),
    endpoint,
    requests,
    pausesMs,
    run,
    failureOf: (effect) => run(Effect.flip(effect)),
    [Symbol.dispose]: () => {
      server.close()
      server.closeAllConnections()
    }
  }
}
