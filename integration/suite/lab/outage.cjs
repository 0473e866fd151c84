// A test preloads this file into `lab`. SIGUSR2 then breaks its connections and has new ones refused, until the next.
const net = require('node:net')

const sockets = new Set()
let isDown = false

/** @param {net.TcpNetConnectOpts} options @param {() => void} onConnect */
function connect(options, onConnect) {
  const socket = net.createConnection(isDown ? { ...options, port: 1 } : options, onConnect)
  sockets.add(socket)
  return socket
}

Object.assign(net, { connect })
process.on('SIGUSR2', () => {
  isDown = !isDown
  for (const socket of sockets) socket.destroy(new Error('connection lost'))
})
