/**
 * Plays the kubelet and the controller of a StatefulSet. They know only what Kubernetes knows: the manifest, the probes and SIGTERM.
 * Probes are asked more often than the manifest says, so the next pod stops sooner after a pod is ready than it would in Kubernetes.
 */
import { mkdirSync, openSync, rmSync } from "node:fs"
import { connect } from "node:net"
import { join } from "node:path"
import { awaitCondition, commandOf } from "@reefkv/node/testing"
import type { IProbe } from "kubernetes-models/v1/Probe"
import { clusterRuntime } from "../../../scripts/runTests.ts"
import { type Manifest, root } from "./manifests.ts"
import type { Network } from "./Network.ts"

const namespace = "default"
const probeEveryMs = 100
const readyMsMax = 120_000

export const reefkv = commandOf(join(root, "packages/reefkv/src/cli/reefkv.ts"))
/** What the images have on their PATH. */
const programs: Readonly<Record<string, ReadonlyArray<string>>> = { reefkv, bun: [process.execPath] }
/** The test runner's options for Bun. A pod inherits no other variable, so the product sees only those of the manifest. */
const runtimeEnv = Object.fromEntries(Object.keys(clusterRuntime).map((name) => [name, process.env[name]]))

export interface Pod {
  readonly ip: string
  /** True while a service sends requests to it. */
  isReady: boolean
  isTerminating: boolean
  /** The requests that a service has sent to it and that are not answered. */
  readonly requests: Set<Promise<unknown>>
  readonly stop: () => Promise<void>
}

export interface PodsOptions {
  readonly manifest: Manifest
  readonly network: Network
  /** Has the volumes and the logs, and a folder for each secret. */
  readonly folder: string
  /** For this long after the start of a pod, DNS gives the answer from before. */
  readonly dnsLagMs: number
}

export const makePods = ({ dnsLagMs, folder, manifest, network }: PodsOptions) => {
  const { container, headless, pod: spec, set } = manifest
  const pods = new Map<number, Pod>()
  /** What Kubernetes would have answered with a restart or with SIGKILL. */
  const problems: Array<string> = []
  const nameOf = (ordinal: number) => `${set.metadata?.name}-${ordinal}`
  const hostOf = (ordinal: number) => `${nameOf(ordinal)}.${headless.metadata?.name}.${namespace}.svc.cluster.local`
  const portOf = (port: string | number | undefined): number =>
    typeof port === "number" ? port : container.ports!.find(({ name }) => name === port)!.containerPort
  const claimOf = (ordinal: number, volume: string) => join(folder, `${volume}-${nameOf(ordinal)}`)

  /** Expands `$(NAME)` as Kubernetes does, and puts the folders of the volumes in the place of their mount paths. */
  const processOf = (ordinal: number) => {
    const fields: Record<string, string> = { "metadata.name": nameOf(ordinal), "metadata.namespace": namespace }
    const mounts = container.volumeMounts!.map(({ mountPath, name }) => {
      const secret = spec.volumes?.find((one) => one.name === name)?.secret?.secretName
      if (secret === undefined) mkdirSync(claimOf(ordinal, name), { recursive: true })
      return [mountPath, secret === undefined ? claimOf(ordinal, name) : join(folder, secret)] as const
    })
    const env: Record<string, string> = {}
    const expand = (text: string) =>
      mounts
        .reduce((now, [path, real]) => now.replace(path, real), text)
        .replace(/\$\((\w+)\)/g, (whole, name: string) => env[name] ?? whole)
    for (const { name, value, valueFrom } of container.env!) {
      env[name] = value === undefined ? fields[valueFrom!.fieldRef!.fieldPath]! : expand(value)
    }
    const [program, ...args] = [...container.command!, ...(container.args ?? [])].map(expand)
    return { command: [...programs[program!]!, ...args], env }
  }

  const passes = (ip: string, { httpGet, tcpSocket, timeoutSeconds = 1 }: IProbe): Promise<boolean> => {
    const signal = AbortSignal.timeout(timeoutSeconds * 1_000)
    if (httpGet !== undefined) {
      return fetch(`http://${ip}:${portOf(httpGet.port)}${httpGet.path}`, { signal, keepalive: false }).then(
        ({ ok }) => ok,
        () => false
      )
    }
    return new Promise((resolve) => {
      const socket = connect({ host: ip, port: portOf(tcpSocket?.port), signal }, () => {
        socket.destroy()
        resolve(true)
      })
      socket.on("error", () => resolve(false))
    })
  }

  /** How long a probe must fail before Kubernetes acts. */
  const patienceMs = ({ failureThreshold = 3, periodSeconds = 10 }: IProbe) =>
    (failureThreshold - 1) * periodSeconds * 1_000

  const runProbes = async (ordinal: number, pod: Pod): Promise<void> => {
    const { livenessProbe, readinessProbe, startupProbe } = container
    while (startupProbe !== undefined && !pod.isTerminating && !(await passes(pod.ip, startupProbe))) {
      await Bun.sleep(probeEveryMs)
    }
    for (let liveMs = performance.now(), readyMs = liveMs; !pod.isTerminating;) {
      const [isLive, isReady] = await Promise.all([passes(pod.ip, livenessProbe!), passes(pod.ip, readinessProbe!)])
      const nowMs = performance.now()
      if (isLive) liveMs = nowMs
      if (isReady) readyMs = nowMs
      pod.isReady = !pod.isTerminating && (isReady || (pod.isReady && nowMs - readyMs < patienceMs(readinessProbe!)))
      if (nowMs - liveMs > patienceMs(livenessProbe!)) return void problems.push(`${nameOf(ordinal)} is not live`)
      await Bun.sleep(pod.isReady ? 10 * probeEveryMs : probeEveryMs)
    }
  }

  const create = async (ordinal: number): Promise<void> => {
    const { close, enter, ip } = await network.openSandbox()
    const { command, env } = processOf(ordinal)
    const log = openSync(join(folder, `${nameOf(ordinal)}.log`), "a")
    const child = Bun.spawn([...enter, ...command], {
      cwd: root,
      env: { PATH: process.env["PATH"], AWS_EC2_METADATA_DISABLED: "true", ...runtimeEnv, ...env },
      stdio: ["ignore", log, log]
    })
    const publishing = setTimeout(() => network.publish(hostOf(ordinal), ip), dnsLagMs)
    const stop = async (): Promise<void> => {
      pod.isTerminating = true
      pod.isReady = false
      // This is what the hook `preStop` waits for.
      if (container.lifecycle?.preStop !== undefined) await Promise.allSettled(pod.requests)
      child.kill("SIGTERM")
      const killing = setTimeout(() => child.kill("SIGKILL"), spec.terminationGracePeriodSeconds! * 1_000)
      await child.exited
      clearTimeout(killing)
      clearTimeout(publishing)
      await close()
      pods.delete(ordinal)
    }
    const pod: Pod = { ip, isReady: false, isTerminating: false, requests: new Set(), stop }
    pods.set(ordinal, pod)
    void child.exited.then((code) => {
      if (code !== 0 || !pod.isTerminating) problems.push(`${nameOf(ordinal)} has exited with ${code}`)
    })
    void runProbes(ordinal, pod)
  }

  const start = async (ordinal: number): Promise<void> => {
    await create(ordinal)
    const hasEnded = () => pods.get(ordinal)?.isReady || problems.length > 0 || undefined
    await awaitCondition(`${nameOf(ordinal)} is ready`, hasEnded, readyMsMax)
    if (problems.length > 0) throw new Error(problems.join("; "))
  }

  return {
    pods,
    problems,
    hostOf,
    portOf,
    /** With the policy Parallel, all new pods start together, and all surplus pods get SIGTERM together. */
    scale: async (replicas: number): Promise<void> => {
      const surplus = [...pods].filter(([ordinal]) => ordinal >= replicas)
      await Promise.all(
        surplus.map(([ordinal, pod]) => pod.stop().then(() => network.publish(hostOf(ordinal), undefined)))
      )
      const missing = Array.from({ length: replicas }, (_, ordinal) => ordinal).filter((ordinal) => !pods.has(ordinal))
      await Promise.all(missing.map(start))
    },
    /** From the last pod to the first. Each gets a new address. */
    roll: async ({ replacesVolumes }: { readonly replacesVolumes: boolean }): Promise<void> => {
      for (const [ordinal, pod] of [...pods].sort(([a], [b]) => b - a)) {
        await pod.stop()
        for (const { metadata } of replacesVolumes ? set.spec!.volumeClaimTemplates! : []) {
          rmSync(claimOf(ordinal, metadata!.name!), { recursive: true })
        }
        await start(ordinal)
      }
    }
  }
}
export type Pods = ReturnType<typeof makePods>
