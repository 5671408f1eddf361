/** A real S3 server for system tests: MinIO from the PATH, on loopback, with an empty bucket and credentials of its own. */
import { randomBytes } from "node:crypto"
import { mkdtempSync, readFileSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { AwsClient } from "aws4fetch"
import type { Subprocess } from "bun"

/**
 * The timeout for MinIO's start. It reads `TEST_TIME_SCALE` itself, because this package must not import `scaled` from
 * @reefkv/node.
 */
const startMsMax = 60_000 * Number(process.env["TEST_TIME_SCALE"] || 1)
const lookIntervalMs = 50
const bucket = "backups"

/**
 * The path of MinIO, or undefined if it is not installed. Use it as `describe.skipIf(minioPath ===
 * undefined)(withMinio("title"), …)`.
 */
export const minioPath: string | undefined = Bun.which("minio") ?? undefined

/** Returns the title of a test, with a note if the test is skipped for lack of MinIO. */
export const withMinio = (title: string): string =>
  minioPath === undefined ? `${title} (skipped: no minio on PATH)` : title

export interface Minio extends AsyncDisposable {
  /** The value for the option `s3` that connects to this server. */
  readonly s3: Readonly<Record<"endpoint" | "region" | "accessKeyId" | "secretAccessKey", string>>
  /**
   * The settings of `s3` as environment variables for a child process. They override any values that the test has
   * inherited.
   */
  readonly env: Readonly<Record<string, string>>
  /** Returns the location `s3://backups/<prefix>`. */
  location(prefix: string): string
  /** Sends a signed request for a path such as `/backups/a/b`, for example to change an object. */
  request(path: string, init?: RequestInit): Promise<Response>
  /** Kills the server. Its data stays. */
  kill(): Promise<void>
  /** Starts the killed server again, at the same address. */
  restart(): Promise<void>
  /** Kills the server and removes its data. */
  stop(): Promise<void>
}

/**
 * The ports for MinIO. They are below the range of ephemeral ports, so that no other socket takes the server's port
 * before its start or during a restart.
 */
const ports = { first: 21_000, count: 1_000 }
let portsTried = 0

const freePort = (): number => {
  for (let i = 0; i < ports.count; i++) {
    const port = ports.first + ((process.pid + portsTried++) % ports.count)
    try {
      using listener = Bun.listen({ hostname: "127.0.0.1", port, exclusive: true, socket: { data() {} } })
      return listener.port
    } catch (error) {
      if (!(error instanceof Error && "code" in error && error.code === "EADDRINUSE")) throw error
    }
  }
  throw new Error(`all ${ports.count} ports from ${ports.first} on are in use`)
}

export const startMinio = async ({ port = freePort() }: { readonly port?: number } = {}): Promise<Minio> => {
  if (minioPath === undefined) throw new Error("There is no minio on PATH. See docs/internals/contributing.md")
  const home = mkdtempSync(join(tmpdir(), "reefkv-minio-"))
  const log = join(home, "errors.log")
  const s3 = {
    endpoint: `http://127.0.0.1:${port}`,
    region: "eu-test-1",
    accessKeyId: `id${randomBytes(8).toString("hex")}`,
    secretAccessKey: randomBytes(30).toString("base64")
  }
  const client = new AwsClient({ ...s3, service: "s3", retries: 0 })
  const request = (path: string, init?: RequestInit) => client.fetch(s3.endpoint + path, init)
  let server: Subprocess | undefined

  const restart = async (): Promise<void> => {
    const started = Bun.spawn([minioPath, "server", "--quiet", "--address", `127.0.0.1:${port}`, join(home, "data")], {
      env: {
        AWS_EC2_METADATA_DISABLED: "true",
        HOME: home,
        PATH: process.env["PATH"],
        MINIO_ROOT_USER: s3.accessKeyId,
        MINIO_ROOT_PASSWORD: s3.secretAccessKey,
        MINIO_SITE_REGION: s3.region,
        MINIO_BROWSER: "off",
        MINIO_UPDATE: "off",
        // MinIO then accepts a folder on the system's disk, and reserves less memory.
        MINIO_CI_CD: "on"
      },
      stdout: "ignore",
      stderr: Bun.file(log)
    })
    server = started
    let last: unknown
    for (const endMs = performance.now() + startMsMax; started.exitCode === null && performance.now() < endMs;) {
      last = await request(`/${bucket}`, { method: "PUT", signal: AbortSignal.timeout(startMsMax) }).then(
        ({ status }) => status,
        String
      )
      // 409: the bucket exists from an earlier start.
      if (last === 200 || last === 409) return
      await Bun.sleep(lookIntervalMs)
    }
    throw new Error(`MinIO did not start (last answer: ${last}): ${readFileSync(log, "utf8")}`)
  }
  const kill = async (): Promise<void> => {
    server?.kill("SIGKILL")
    await server?.exited
  }
  const remove = (): void => {
    server?.kill("SIGKILL")
    rmSync(home, { recursive: true, force: true, maxRetries: 3 })
  }
  const stop = async (): Promise<void> => {
    await kill()
    remove()
    process.off("exit", remove)
  }

  process.on("exit", remove)
  await restart().catch((cause) => stop().then(() => Promise.reject(cause)))
  return {
    s3,
    env: {
      AWS_ENDPOINT_URL: s3.endpoint,
      AWS_ENDPOINT_URL_S3: s3.endpoint,
      AWS_REGION: s3.region,
      AWS_ACCESS_KEY_ID: s3.accessKeyId,
      AWS_SECRET_ACCESS_KEY: s3.secretAccessKey,
      AWS_SESSION_TOKEN: ""
    },
    location: (prefix) => `s3://${bucket}/${prefix}`,
    request,
    kill,
    restart,
    stop,
    [Symbol.asyncDispose]: stop
  }
}
