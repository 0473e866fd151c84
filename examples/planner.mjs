// Computes an assignment without a broker. Run it with: node examples/planner.mjs
import { plan } from 'kafkajs-sticky-assignor/planner'

const members = [
  { memberId: 'a', topics: ['t'], owned: { t: [0, 1] } },
  { memberId: 'b', topics: ['t'] },
]
const result = plan({ strategy: 'sticky', topics: { t: 2 }, members })
console.log(result.assignment('b')) // [ { topic: 't', partitions: [ 1 ] } ]
