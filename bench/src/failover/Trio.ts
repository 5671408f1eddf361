/** Three servers of one system, each of which can be signalled and started again. */
import type { Child } from "../process/child.ts"

export interface Trio {
  readonly name: string
  readonly children: Array<Child>
  spawn(index: number): Child
  /** Returns when the write is durable. It may be called while the servers start. */
  write(key: string): Promise<unknown>
  /**
   * Waits until all three have all data, and returns the server that gets the next signal. That one leads the data. With
   * `leadsAll` it also leads the schedulers, if the system has any.
   */
  chooseVictim(leadsAll: boolean): Promise<number>
  closeClient(): Promise<void>
}

export const closeTrio = async (
  trio: { readonly children: ReadonlyArray<Child> } & Pick<Trio, "closeClient">
): Promise<void> => {
  await Promise.all(trio.children.map((child) => child.stop("SIGKILL")))
  await trio.closeClient()
}
