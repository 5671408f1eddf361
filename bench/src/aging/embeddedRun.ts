/** One load on an embedded store, in a process of its own, so that its memory is not that of earlier loads. Prints the tenths. */
import { embeddedSubject, type Place } from "./subjects.ts"
import { type LoadName, measureTenths, type Sizes } from "./tenths.ts"

const { load, place, sizes }: { load: LoadName; place: Place; sizes: Sizes } = JSON.parse(process.argv[2] ?? "")
const subject = await embeddedSubject(place)
const tenths = await measureTenths(subject, load, sizes, place.directory)
await subject.close()
console.log(JSON.stringify(tenths))
