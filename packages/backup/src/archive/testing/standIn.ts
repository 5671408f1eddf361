/**
 * A fake S3 server on loopback with one bucket in memory. It also serves the credential endpoints of a container's role
 * and of STS. It does not verify signatures.
 */

const refusal = (status: number, code: string) => new Response(`<Error><Code>${code}</Code></Error>`, { status })

export const startStandIn = (conditions: "obeyed" | "refused" | "ignored" = "obeyed") => {
  const objects = new Map<string, Uint8Array<ArrayBuffer>>()
  const callsOfSts: Array<Record<string, string>> = []
  let generation = 1
  const credentials = () => ({
    accessKeyId: `id-${generation}`,
    secretAccessKey: "made-up-secret",
    sessionToken: `token-${generation}`,
    expiration: new Date(Date.now() + 3_600_000)
  })

  const role = (path: string, body: string): Response => {
    const { accessKeyId, expiration, secretAccessKey, sessionToken } = credentials()
    const fields = { AccessKeyId: accessKeyId, SecretAccessKey: secretAccessKey, Expiration: expiration.toISOString() }
    if (path === "role") return Response.json({ ...fields, Token: sessionToken })
    const call = Object.fromEntries(new URLSearchParams(body))
    callsOfSts.push(call)
    const xml = Object.entries({ ...fields, SessionToken: sessionToken }).map(
      ([name, text]) => `<${name}>${text}</${name}>`
    )
    const action = call["Action"]
    return new Response(
      `<${action}Response><${action}Result><Credentials>${xml.join("")}</Credentials></${action}Result></${action}Response>`
    )
  }

  const list = (query: URLSearchParams): Response => {
    if (query.has("uploads")) return new Response("<ListMultipartUploadsResult/>")
    const names = [...objects.keys()].filter(
      (name) => name.startsWith(query.get("prefix") ?? "") && name > (query.get("start-after") ?? "")
    )
    const entries = names
      .sort()
      .map((name) => `<Contents><Key>${name}</Key><Size>${objects.get(name)?.length}</Size></Contents>`)
    return new Response(`<ListBucketResult>${entries.join("")}</ListBucketResult>`)
  }

  const fetch = async (request: Request): Promise<Response> => {
    const { headers, method } = request
    const { pathname, searchParams } = new URL(request.url)
    const [, first = "", ...rest] = decodeURIComponent(pathname).split("/")
    if (first === "role" || first === "sts") return role(first, await request.text())
    const [name, body] = [rest.join("/"), new Uint8Array(await request.arrayBuffer())]
    if (headers.get("x-amz-security-token") !== credentials().sessionToken) return refusal(400, "ExpiredToken")
    if (name === "") return list(searchParams)
    const tagged = { headers: { etag: '"1"' } }
    if (method === "GET") return objects.has(name) ? new Response(objects.get(name), tagged) : refusal(404, "NoSuchKey")
    if (headers.has("if-none-match")) {
      if (conditions === "refused") return refusal(501, "NotImplemented")
      if (conditions === "obeyed" && objects.has(name)) return refusal(412, "PreconditionFailed")
    }
    if (method === "PUT") objects.set(name, body)
    else objects.delete(name)
    return new Response(null, tagged)
  }

  const server = Bun.serve({ hostname: "127.0.0.1", port: 0, fetch })
  const endpoint = server.url.origin
  const env = { AWS_EC2_METADATA_DISABLED: "true", AWS_ENDPOINT_URL: endpoint, AWS_ENDPOINT_URL_STS: `${endpoint}/sts` }
  return {
    endpoint,
    objects,
    callsOfSts,
    credentials,
    /** With these variables, the AWS SDK contacts no other host. */
    env,
    containerEnv: { ...env, AWS_CONTAINER_CREDENTIALS_FULL_URI: `${endpoint}/role` },
    /** Rotates the credentials. The bucket refuses all earlier credentials from then on. */
    rotate: (): void => {
      generation += 1
    },
    [Symbol.asyncDispose]: () => server.stop(true)
  }
}
