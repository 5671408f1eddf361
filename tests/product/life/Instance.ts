/** A process of the application (app/main.ts) from its `open` until its close or its death, as the test sees it. */
import { type Answer, type ApplicationProcess, show } from "./ApplicationProcess.ts"

export class Instance {
  readonly name: string
  readonly version: number
  readonly process: ApplicationProcess
  /** True from the moment at which the test begins to end it. */
  isLeaving = false
  private readonly mayRepeat: (answer: Answer) => boolean

  constructor(name: string, version: number, process: ApplicationProcess, mayRepeat: (answer: Answer) => boolean) {
    this.name = `${name} (version ${version})`
    this.version = version
    this.process = process
    this.mayRepeat = mayRepeat
    process.name = this.name
  }

  /** A call that was refused after a stall (excuses.ts) is made again. */
  async attempt(call): Promise<Answer> {
    const answer = await this.process.attempt(call)
    return this.mayRepeat(answer) && !this.isLeaving ? this.attempt(call) : answer
  }

  /** Throws if the call fails. */
  async ask(type: string, fields = {}) {
    const { error, value } = await this.attempt({ type, ...fields })
    if (error !== undefined) throw new Error(`${type} has failed in ${this.name}: ${show(error)}`)
    return value
  }

  kill(): Promise<void> {
    this.isLeaving = true
    return this.process.kill()
  }

  /** Closes the database, which must also end the calls that are open. */
  async close(): Promise<void> {
    this.isLeaving = true
    await this.ask("close")
    await this.process.answered()
  }

  /** Makes a call after which the process kills itself. */
  async dieOf(call): Promise<void> {
    this.isLeaving = true
    void this.attempt(call)
    await this.process.awaitEnd()
  }
}
