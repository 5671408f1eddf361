import { createServer } from "node:http"
import { holdingTime } from "../virtualStore.ts"

/** WebCrypto signs each request on another thread. The timers of an open store must not move the virtual time meanwhile. */
const holdTimeWhileSigning = () => {
  const names = ["digest", "importKey", "sign"]
  for (const name of names) {
    const real = crypto.subtle[name].bind(crypto.subtle)
    crypto.subtle[name] = (...args) => real(...args).finally(holdingTime(() => {}))
  }
  // The methods belong to the prototype. A restored spy would stay on the object, and hide them from later tests.
  return () => {
    for (const name of names) delete crypto.subtle[name]
  }
}

/** A server on loopback that accepts requests and never answers. `s3` is the option that names it. */
export const silentServer = async () => {
  const server = createServer(() => {})
  await new Promise((listening) => server.listen(0, "127.0.0.1", listening))
  const endpoint = `http://127.0.0.1:${server.address().port}`
  const stopHolding = holdTimeWhileSigning()
  return {
    s3: { endpoint, accessKeyId: "id", secretAccessKey: "secret" },
    env: { AWS_ENDPOINT_URL_S3: endpoint, AWS_ACCESS_KEY_ID: "id", AWS_SECRET_ACCESS_KEY: "secret" },
    [Symbol.dispose]: () => {
      stopHolding()
      server.close()
      server.closeAllConnections()
    }
  }
}
