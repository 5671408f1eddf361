/** The folder that any web server can host: the page, and the worker with the cluster. */
import { basename } from "node:path"
import { withoutEntries } from "../../../packages/reefkv/scripts/pastEntries.ts"

/** By name. The page itself is `index.html`, the worker `world.js`. */
export type TabFiles = ReadonlyMap<string, Blob>

const build = async (entrypoint: string, naming: string): Promise<ReadonlyArray<readonly [string, Blob]>> => {
  const built = await Bun.build({
    entrypoints: [`${import.meta.dir}/${entrypoint}`],
    target: "browser",
    // The page has only the memory engine, so this is never imported. It needs parts of Node that a browser lacks.
    external: ["@reefkv/engine-rocksdb"],
    plugins: [withoutEntries],
    minify: true,
    naming: { entry: naming },
    define: { "process.env.NODE_ENV": '"production"' }
  })
  return built.outputs.map((output) => [basename(output.path), output] as const)
}

export const buildFiles = async (): Promise<TabFiles> =>
  new Map([...(await build("page/index.html", "[name].[ext]")), ...(await build("world/worker.ts", "world.[ext]"))])
