import { createServer } from "node:http"

/** A server on loopback that accepts requests and never answers. `s3` is the option that names it. */
export const silentServer = async () => {
  const server = createServer(() => {})
  await new Promise((listening) => server.listen(0, "127.0.0.1", listening))
  const endpoint = `http://127.0.0.1:${server.address().port}`
  return {
    s3: { endpoint, accessKeyId: "id", secretAccessKey: "secret" },
    env: { AWS_ENDPOINT_URL_S3: endpoint, AWS_ACCESS_KEY_ID: "id", AWS_SECRET_ACCESS_KEY: "secret" },
    [Symbol.dispose]: () => {
      server.close()
      server.closeAllConnections()
    }
  }
}
