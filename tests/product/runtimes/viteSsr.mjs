/** Loads the application as Vite's development server does, twice, and then builds it with its dependencies and runs that. */
import { build, createServer } from "vite"

for (const noExternal of [[], ["reefkv"]]) {
  const options = { logLevel: "error", appType: "custom", optimizeDeps: { noDiscovery: true }, ssr: { noExternal } }
  const server = await createServer({ ...options, server: { middlewareMode: true, ws: false, watch: null } })
  for (let load = 0; load < 2; load++) {
    server.moduleGraph.invalidateAll()
    await (await server.ssrLoadModule("./counter.mjs")).started
  }
  await server.close()
}
await build({ logLevel: "error", build: { ssr: "counter.mjs", outDir: "vite-out" }, ssr: { noExternal: true } })
await (await import("./vite-out/counter.js")).started
