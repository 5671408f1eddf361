import { buildFiles, type TabFiles } from "./files.ts"

export interface Served {
  readonly url: string
  readonly stop: () => Promise<void>
}

/** Serves the folder to this machine. Port 0 is any free one. */
export const serve = async (port: number): Promise<Served> => {
  const server = Bun.serve({
    hostname: "127.0.0.1",
    port,
    fetch: async ({ method, url }) => {
      if (method !== "GET" && method !== "HEAD") {
        return new Response(null, {
          status: method === "OPTIONS" ? 204 : 405,
          headers: { allow: "GET, HEAD, OPTIONS" }
        })
      }
      const file = (await files).get(new URL(url).pathname.slice(1) || "index.html")
      return file === undefined ? new Response("no such file", { status: 404 }) : new Response(file)
    }
  })
  // The port comes first, so that a busy one is reported before the build.
  const files: Promise<TabFiles> = buildFiles()
  await files
  return { url: server.url.href, stop: () => server.stop(true) }
}
