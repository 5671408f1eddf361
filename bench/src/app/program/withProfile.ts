import { writeFileSync } from "node:fs"

/** Writes a CPU profile of this thread during `body`. */
export const withProfile = async <A>(file: string, body: () => Promise<A>): Promise<A> => {
  const { Session } = await import("node:inspector/promises")
  const session = new Session()
  session.connect()
  try {
    await session.post("Profiler.enable")
    await session.post("Profiler.start")
    const result = await body()
    const { profile } = await session.post("Profiler.stop")
    writeFileSync(file, JSON.stringify(profile))
    return result
  } finally {
    session.disconnect()
  }
}
