/** A real SeaweedFS on loopback, with the empty bucket `backups`. */
import { mkdirSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { openArchive } from "@reefkv/backup"
import { Effect, Schedule } from "effect"

const portFlags = ["s3", "master", "volume", "filer"].flatMap((part) => [`${part}.port`, `${part}.port.grpc`])
export const portCount = portFlags.length
const startAttemptsMax = 300

export const startSeaweedfs = async (program: string, home: string, ports: ReadonlyArray<number>) => {
  const s3 = { endpoint: `http://127.0.0.1:${ports[0]}`, accessKeyId: "id", secretAccessKey: "made-up" }
  const identities = [
    { name: "test", credentials: [{ accessKey: s3.accessKeyId, secretKey: s3.secretAccessKey }], actions: ["Admin"] },
    { name: "anonymous", actions: ["Admin"] }
  ]
  mkdirSync(home)
  writeFileSync(join(home, "s3.json"), JSON.stringify({ identities }))
  const flags = [
    ...["-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false", "-master.peers=none", "-dir=."],
    ...["-s3", "-s3.config=s3.json", "-s3.port.iceberg=0", "-s3.localSocket=s3.sock", "-filer.localSocket=filer.sock"],
    ...["-master.volumeSizeLimitMB=64", "-volume.max=32"],
    ...portFlags.map((flag, index) => `-${flag}=${ports[index]}`)
  ]
  const stderr = Bun.file(join(home, "errors.log"))
  const server = Bun.spawn([program, "server", ...flags], { cwd: home, env: { HOME: home }, stdout: "ignore", stderr })
  const stop = async () => {
    server.kill("SIGKILL")
    await server.exited
  }
  const firstWrite = Effect.gen(function* () {
    yield* Effect.tryPromise(() => fetch(`${s3.endpoint}/backups`, { method: "PUT" }))
    yield* (yield* openArchive({ location: "s3://backups", s3 }, {})).create("ready", new Uint8Array(100_000))
  })
  const policy = { schedule: Schedule.spaced(250), times: startAttemptsMax, while: () => server.exitCode === null }
  await Effect.runPromise(Effect.retry(firstWrite, policy)).catch(async (cause) => {
    await stop()
    throw new Error(`SeaweedFS did not start: ${await stderr.text()}`, { cause })
  })
  return { s3, [Symbol.asyncDispose]: stop }
}
