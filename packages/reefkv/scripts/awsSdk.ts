/** Puts the credential chain of the AWS SDK into one file of the package, which only packed/loadAwsSdk.js loads. */
import { join } from "node:path"
import type { BunPlugin } from "bun"
import { build } from "esbuild"

export const awsSdkFile = "awsSdk.cjs"

export const withAwsSdkLoader: BunPlugin = {
  name: "loader of the AWS SDK",
  setup: (bundler) => {
    bundler.onResolve({ filter: /^\.\/loadAwsSdk\.ts$/ }, () => ({
      path: join(import.meta.dir, "packed/loadAwsSdk.js")
    }))
  }
}

export const writeAwsSdk = async (target: string): Promise<void> => {
  await build({
    stdin: {
      contents: 'export { defaultProvider } from "@aws-sdk/credential-provider-node"',
      resolveDir: join(import.meta.dir, "../../backup")
    },
    outfile: join(target, awsSdkFile),
    bundle: true,
    platform: "node",
    format: "cjs",
    target: "node26",
    // Unused code can be left out only of the SDK's ES modules.
    mainFields: ["module", "main"],
    conditions: ["module"],
    minify: true,
    lineLimit: 160
  })
}
