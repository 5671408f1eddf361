/** The users of a played deployment. They never repeat a call, so each failure counts. */
import { join } from "node:path"
import { collection, connect, unchecked } from "../../../packages/reefkv/src/index.ts"
import type { Manifest } from "./manifests.ts"
import type { Pod, Pods } from "./Pods.ts"

export interface User {
  readonly write: (name: string) => Promise<unknown>
  readonly names: () => Promise<ReadonlyArray<string>>
}

/** A program that is connected to the nodes, as the guide says. */
export const clientOfNodes = async (pods: Pods, certs: string): Promise<User> => {
  const tls = { ca: join(certs, "ca.pem"), cert: join(certs, "client.pem"), key: join(certs, "client-key.pem") }
  const db = await connect([0, 1, 2].map((ordinal) => `${pods.hostOf(ordinal)}:2379`).join(), { tls })
  const rows = db.in(collection("rows", { key: [String], value: unchecked<string>() }))
  return {
    write: (name) => rows.put([name], "x".repeat(1_000)),
    names: async () => (await rows.list().toArray()).map(([[name]]) => name)
  }
}

/** Requests through the application's service, which takes the ready pods in turn. */
export const visitorOfGuestbook = (pods: Pods, { headless, services }: Manifest): User => {
  const port = pods.portOf(services.find((one) => one !== headless)?.spec?.ports?.[0]?.targetPort)
  let turn = 0
  const send = async ({ ip }: Pod, path: string, init: RequestInit): Promise<unknown> => {
    const response = await fetch(`http://${ip}:${port}/${path}`, { ...init, keepalive: false })
    if (!response.ok) throw new Error(await response.text())
    return response.json()
  }
  const request = async (path: string, init: RequestInit = {}): Promise<unknown> => {
    const ready = [...pods.pods.values()].filter(({ isReady }) => isReady)
    const pod = ready[turn++ % ready.length]
    if (pod === undefined) throw new Error("no pod is ready")
    const answer = send(pod, path, init)
    pod.requests.add(answer)
    return answer.finally(() => pod.requests.delete(answer))
  }
  return {
    write: (name) => request(name, { method: "PUT", body: "x".repeat(1_000) }),
    names: async () => ((await request("")) as Array<{ guest: string }>).map(({ guest }) => guest)
  }
}
