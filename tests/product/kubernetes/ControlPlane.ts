/** The API server and the controllers of Kubernetes, on loopback. There is no kubelet, so pods are created and never run. */
import { generateKeyPairSync, randomUUID } from "node:crypto"
import { mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { awaitCondition, freeAddresses } from "@reefkv/node/testing"
import { $ } from "bun"

const packages = ["kubernetes-server=1.34.3", "kubernetes-client=1.34.3", "etcd=3.4.16"]
const startMsMax = 180_000
const logCharactersShown = 4_000

/** Installs the programs with micromamba. `cleanup` stops and deletes them. Returns `kubectl`, which throws if the command fails. */
export const startControlPlane = async (cleanup: AsyncDisposableStack) => {
  const folder = mkdtempSync(join(tmpdir(), "reefkv-control-plane-"))
  cleanup.defer(() => rmSync(folder, { recursive: true, maxRetries: 5 }))
  const at = (name: string): string => join(folder, name)
  await $`micromamba create -q -y -p ${at("programs")} --override-channels -c conda-forge ${packages}`

  const [etcd, etcdPeer, api] = freeAddresses(3) as [string, string, string]
  const token = randomUUID()
  const { privateKey } = generateKeyPairSync("rsa", { modulusLength: 2_048 })
  writeFileSync(at("accounts.key"), privateKey.export({ type: "pkcs1", format: "pem" }))
  writeFileSync(at("tokens.csv"), `${token},admin,admin,system:masters\n`)
  const cluster = { server: `https://${api}`, "certificate-authority": at("apiserver.crt") }
  const config = {
    apiVersion: "v1",
    kind: "Config",
    clusters: [{ name: "test", cluster }],
    users: [{ name: "test", user: { token } }],
    contexts: [{ name: "test", context: { cluster: "test", user: "test" } }],
    "current-context": "test"
  }
  writeFileSync(at("kubeconfig"), JSON.stringify(config))

  // Without the user's variables and home, no program can find another cluster.
  const env = { HOME: folder, KUBECONFIG: at("kubeconfig") }
  const log = openSync(at("log"), "a")
  const start = (program: string, flags: Readonly<Record<string, string>>): void => {
    const args = Object.entries(flags).map(([name, value]) => `--${name}=${value}`)
    const child = Bun.spawn([at(`programs/bin/${program}`), ...args], { env, stdio: ["ignore", log, log] })
    cleanup.defer(async () => {
      child.kill("SIGKILL")
      await child.exited
    })
  }
  const kubectl = async (args: ReadonlyArray<string>, input = ""): Promise<string> => {
    const done = await $`${at("programs/bin/kubectl")} ${args} < ${new Response(input)}`.env(env).quiet().nothrow()
    if (done.exitCode !== 0) throw new Error(`kubectl ${args.join(" ")}: ${done.stderr}`)
    return done.text().trim()
  }

  start("etcd", {
    "data-dir": at("etcd"),
    "listen-client-urls": `http://${etcd}`,
    "advertise-client-urls": `http://${etcd}`,
    "listen-peer-urls": `http://${etcdPeer}`,
    "initial-advertise-peer-urls": `http://${etcdPeer}`,
    "initial-cluster": `default=http://${etcdPeer}`
  })
  start("kube-apiserver", {
    "etcd-servers": `http://${etcd}`,
    "bind-address": "127.0.0.1",
    "advertise-address": "127.0.0.1",
    "endpoint-reconciler-type": "none",
    "secure-port": new URL(cluster.server).port,
    "cert-dir": folder,
    "token-auth-file": at("tokens.csv"),
    "authorization-mode": "RBAC",
    "service-cluster-ip-range": "10.0.0.0/24",
    "service-account-issuer": cluster.server,
    "service-account-key-file": at("accounts.key"),
    "service-account-signing-key-file": at("accounts.key")
  })
  await awaitCondition("the API server is ready", () => kubectl(["get", "--raw=/readyz"]), startMsMax).catch(
    (cause) => {
      throw new Error(readFileSync(at("log"), "utf8").slice(-logCharactersShown), { cause })
    }
  )
  start("kube-controller-manager", {
    kubeconfig: at("kubeconfig"),
    controllers: "statefulset,serviceaccount,disruption",
    // As in real clusters, each controller has its own user. The manifests' policy names one.
    "use-service-account-credentials": "true",
    "leader-elect": "false",
    "secure-port": "0"
  })
  return kubectl
}
