/** One load on an embedded store, in a process of its own, so that its memory is not that of earlier loads. Prints the tenths. */
import { embeddedSubject, type SubjectOptions } from "./subjects.ts"
import { type LoadName, measureTenths, type Sizes } from "./tenths.ts"

const { load, subjectOptions, sizes }: { load: LoadName; subjectOptions: SubjectOptions; sizes: Sizes } = JSON.parse(
  process.argv[2] ?? ""
)
const subject = await embeddedSubject(subjectOptions)
const tenths = await measureTenths(subject, load, sizes, subjectOptions.directory)
await subject.close()
console.log(JSON.stringify(tenths))
