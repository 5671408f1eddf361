import { expect, test } from "bun:test"
import { Effect } from "effect"
import { forwardHttp } from "../../src/group/forwardHttp.ts"

/** Returns the text that a client gets if the leader refuses the forwarded request with `refusal`. */
const passedOn = async (refusal: string) => {
  await using leader = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    fetch: () => Response.json(refusal, { status: 403 })
  })
  const request = { body: new Uint8Array(), fullPath: "/status", method: "GET", queryText: "", headers: {} }
  const { body, status } = await Effect.runPromise(
    forwardHttp(undefined, `127.0.0.1:${leader.port}`, request, () => () => {})
  )
  expect(status).toBe(403)
  return JSON.parse(String(body))
}

test("a leader's refusal of the forwarding member's certificate is explained, and other refusals are unchanged", async () => {
  const refusal = 'the certificate of "db" is not accepted: security.rights-path has no rights for it'
  expect(await passedOn(refusal)).toMatch(/refuses the scheduler that forwards .*"db" is not accepted.* common name/)
  expect(await passedOn("cross-origin requests")).toBe("cross-origin requests")
})
